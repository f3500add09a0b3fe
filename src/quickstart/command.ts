import { homedir } from 'node:os';
import { join, resolve } from 'node:path';
import { Command, InvalidArgumentError } from 'commander';
import { withNotes } from '../base/command-notes.ts';
import { packageRoot } from '../native/load.ts';
import type { QuickstartOptions } from './options.ts';
import { defaultPorts } from './ports.ts';

function port(text: string): number {
  const value = Number(text);
  if (Number.isInteger(value) && value >= 1024 && value <= 65_000) return value;
  throw new InvalidArgumentError('A port is a number from 1024 to 65000.');
}

/** The command's name for messages, and its default folder for the nodes. */
interface Caller {
  readonly name: string;
  readonly usage: string;
  readonly dir: string;
  /** `dir` as help shows it. */
  readonly shownDir: string;
  /** Needed on a host that runs the packaged services, whose agent occupies the default port. */
  readonly otherPorts: boolean;
}

/** In a checkout, all files stay inside the checkout. */
export function npmStart(): Caller {
  return {
    name: 'npm start',
    usage: '-- [options]',
    dir: join(packageRoot(), '.stellwerk'),
    shownDir: '.stellwerk in the checkout',
    otherPorts: false,
  };
}

/** An installation may be read-only, so files go to the XDG state directory. */
export function installed(): Caller {
  const state = process.env.XDG_STATE_HOME;
  const folder = state?.startsWith('/') === true ? state : join(homedir(), '.local', 'state');
  return {
    name: 'stellwerk quickstart',
    usage: '[options]',
    dir: join(folder, 'stellwerk', 'quickstart'),
    shownDir: '~/.local/state/stellwerk/quickstart',
    otherPorts: true,
  };
}

export function quickstartCommand({ name, usage, dir, shownDir, otherPorts }: Caller): Command {
  const command = new Command(name)
    .usage(usage)
    .description('Start a demonstration cluster of three nodes on this host, until Ctrl-C')
    .option('--check', 'run the whole demonstration unattended on free ports, one line per step', false)
    .option('--port <n>', 'HTTP port of the three agents; nginx listens on the next one', port, defaultPorts.agent)
    .option('--web-port <n>', 'first port of the web instances', port, defaultPorts.web)
    .option('--dir <dir>', `folder of the configuration, state and logs of the nodes (default: ${shownDir})`)
    .option('--no-nginx', 'do not use nginx even if it is installed')
    .action(async (options: Omit<QuickstartOptions, 'dir' | 'otherPorts'> & { readonly dir?: string }) => {
      const { runQuickstart } = await import('./run.ts');
      const its = resolve(options.dir ?? (options.check ? join(dir, `check-${process.pid}`) : dir));
      const byDefault = ['port', 'webPort'].every((each) => command.getOptionValueSource(each) === 'default');
      await runQuickstart(name, { ...options, dir: its, otherPorts: otherPorts && byDefault });
    });
  return withNotes(command, {
    text: [
      'Three nodes run on 127.0.0.1, 127.0.0.2 and 127.0.0.3, as root or as an ordinary user. A load generator calls a small web service, and a scheduler turns the request rate into the number of instances. The command prints the URL of the web UI. At the end it removes every process, mount and cgroup that it created; the folder stays, except after a successful --check.',
    ],
    exitStatus: [
      ['0', 'stopped by Ctrl-C or SIGTERM; with --check: every step succeeded'],
      ['1', 'cannot start, a step failed, or something could not be removed'],
      ['2', 'wrong options'],
    ],
    examples: [
      [name, 'Start the cluster.'],
      [name === 'npm start' ? 'npm start -- --check' : `${name} --check`, 'Test this host in about two minutes.'],
    ],
  });
}
