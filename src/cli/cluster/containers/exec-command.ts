import { Command, Option } from 'commander';
import { overviewOf } from '../../../agent/overview/client.ts';
import { appNamed, appNames, appsView } from '../../../apps/deployment/cluster/requests.ts';
import type { AppView } from '../../../apps/model/api.ts';
import { stageApp } from '../../../apps/model/stages.ts';
import { inStage } from '../../../apps/project/stages/names.ts';
import { type CommandNotes, withNotes } from '../../../base/command-notes.ts';
import type { ClusterOptions } from '../../../client/cluster.ts';
import { exits, UsageError } from '../../../client/exits.ts';
import { releaseNumber } from '../../apps/arguments.ts';
import { type StageOptions, withStage } from '../../apps/stage-option.ts';
import { withCluster } from '../../remote/options.ts';
import { inSession, type Session } from '../../remote/session.ts';

interface ProgramOptions extends ClusterOptions, StageOptions {
  readonly host?: string;
  readonly release?: number;
  readonly terminal?: boolean;
  readonly detach?: boolean;
}

type Verb = 'exec' | 'run';

const exitStatus: NonNullable<CommandNotes['exitStatus']> = [
  ['N', 'that of the program; 128 + N if signal N ended it'],
  ['124', 'the program could not be started'],
  ['255', 'the connection was lost'],
];
const commonText = [
  'In a project folder, a first word that names no app is the program. Options then come before it.',
  'If this command ends or loses its connection, the program gets SIGHUP, and SIGKILL after 2 s.',
];

export function execCommand(): Command {
  const command = optionsOf('exec')
    .description('Run a program in a running instance')
    .argument('<name>', 'APP[/PROCESS[.N]] or SANDBOX/PROCESS[.N]; without N, any running instance');
  return withNotes(withProgram('exec', command), {
    text: [
      'The program has the user, the environment, the limits and the restrictions of the container. You need the right to act on the app. Other containers need an administrator, and "allow-exec: true" in their file in /etc/lithos/sandboxes.',
      ...commonText,
    ],
    exitStatus,
    examples: [
      ['stellwerk exec -t shop/web sh', 'Open a shell in any instance of the process "web".'],
      ['stellwerk exec shop/web.0 --host node2 cat /etc/hosts', 'Print a file of a certain container.'],
    ],
  });
}

export function runCommand(): Command {
  const command = optionsOf('run')
    .description('Run a program in a new container with the image, variables, secrets and volumes of an app')
    .argument('<app>', 'name of the app');
  return withNotes(withProgram('run', command), {
    text: [
      'The container gets no requests, and is removed when the program ends.',
      'It mounts the live volumes of the main process, usually "web". What the program changes or deletes there is changed for the app.',
      ...commonText,
      'With --detach, the program has no input and needs no connection. "stellwerk jobs" shows its log and its result, and cancels it. Its arguments are stored in the cluster, so pass no secrets in them.',
    ],
    exitStatus,
    examples: [
      ['stellwerk run -t shop ./manage.py shell', 'Open a console that can reach the database of the app.'],
      ['stellwerk run --detach shop ./manage.py reindex', 'Start a long task, and close the laptop.'],
    ],
  });
}

/** Everything after the program belongs to it. */
function optionsOf(verb: Verb): Command {
  const command = withStage(withCluster(new Command(`stellwerk ${verb}`)));
  if (verb === 'exec') command.option('--host <host>', 'the container on this host');
  else
    command
      .option('--release <rN>', 'a kept release instead of the one that serves', releaseNumber)
      .addOption(
        new Option('-d, --detach', 'end once the program has started, and let it continue').conflicts('terminal'),
      );
  return command.option('-t, --terminal', 'give the program a terminal').passThroughOptions();
}

function withProgram(verb: Verb, command: Command): Command {
  return command
    .argument('[PROGRAM...]', 'a program of the container, searched in its PATH, and its arguments')
    .action(async (first: string, rest: readonly string[], options: ProgramOptions) => {
      const { notStarted } = await import('./exec.ts');
      const code = await start(verb, first, rest, options).catch((error: Error) => {
        complain(verb, error.message);
        return error instanceof UsageError ? exits.usage : notStarted;
      });
      // Exit immediately, because standard input may keep the event loop alive.
      process.exit(code);
    });
}

/** `first` is a name or, in a project folder, the program. Only the cluster can tell which. */
function start(verb: Verb, first: string, rest: readonly string[], before: ProgramOptions): Promise<number> {
  const after = afterName(verb, rest);
  const all = after instanceof Error ? before : { ...before, ...after.options };
  return inSession(all, async (session) => {
    // Such an option may have chosen the cluster or the stage, so it cannot belong to the program.
    const own =
      all.to !== before.to || all.stage !== before.stage || (await isName(session, first, all.stage))
        ? null
        : await session.ownApp();
    if (own !== null) return execute(verb, session, own, [first, ...rest], before);
    if (after instanceof Error) throw after;
    return execute(verb, session, inStage(first, all.stage), after.argv, all);
  });
}

async function isName({ cluster }: Session, word: string, stage: string | undefined): Promise<boolean> {
  const [head = ''] = word.split('/');
  if ((await appNames(cluster)).some((name) => name === head || name === stageApp(head, stage))) return true;
  return (
    head !== word &&
    (await overviewOf(cluster)).nodes.some(({ containers }) => containers.some(({ sandbox }) => sandbox === head))
  );
}

async function execute(
  verb: Verb,
  session: Session,
  name: string,
  argv: readonly string[],
  { host, release, terminal = false, detach }: ProgramOptions,
): Promise<number> {
  const [{ exec }, { runOnce }, { instanceOf }] = await Promise.all([
    import('./exec.ts'),
    import('../../apps/programs.ts'),
    import('../../../apps/deployment/cluster/runs.ts'),
  ]);
  const { cluster } = session;
  const [head = '', part] = name.split('/');
  const view = await appsView(cluster, head);
  const app = view.apps?.find((each) => each.name === head);
  const program = { argv, terminal, complain: (text: string) => complain(verb, text + mistakenName(text, app, argv)) };
  if (verb === 'exec')
    return exec(cluster, {
      ...(app === undefined ? { container: name, host } : instanceOf(app, part, host)),
      ...program,
    });
  const named = appNamed(view, name).name;
  if (!detach) return runOnce(cluster, named, release, program);
  // The two options may stand on different sides of the name.
  if (terminal) throw new UsageError('a detached run has no terminal; omit -t');
  const { runDetached } = await import('../../apps/jobs/run.ts');
  return runDetached(session, named, { ...program, release });
}

/** A further line if the missing program has the name of a process or job. A program of that name comes first. */
export function mistakenName(failure: string, app: AppView | undefined, [word, ...rest]: readonly string[]): string {
  if (app === undefined || !failure.includes(`execve: ${word}: No such file`)) return '';
  const name = word?.replace(/\.\d+$/, '');
  if (app.jobs.some((each) => each.name === word))
    return `\n${word} is a job of ${app.name}. To start it:  stellwerk jobs run ${app.name}/${word}`;
  if (!app.processes.some((each) => each.name === name)) return '';
  const words = rest[0] === '--' ? rest.slice(1) : rest;
  const program =
    words.length > 0 && words.every((each) => /^[\w./:=@%+,-]+$/.test(each)) ? words.join(' ') : 'PROGRAM';
  return `\n${name} is a process of ${app.name}. To run a program in it:  stellwerk exec ${app.name}/${word} ${program}`;
}

/** Options may also appear between the name and the program. */
function afterName(
  verb: Verb,
  words: readonly string[],
): { readonly argv: readonly string[]; readonly options: ProgramOptions } | UsageError {
  const command = optionsOf(verb)
    .argument('<PROGRAM...>')
    .helpOption(false)
    .exitOverride()
    .configureOutput({ writeErr() {} });
  try {
    command.parse(words, { from: 'user' });
    return { argv: command.args, options: command.opts() };
  } catch (error) {
    return new UsageError(`${(error as Error).message.replace(/^error: /, '')}; see stellwerk ${verb} --help`);
  }
}

function complain(verb: Verb, text: string): void {
  process.stderr.write(`stellwerk ${verb}: ${text}\n`);
}
