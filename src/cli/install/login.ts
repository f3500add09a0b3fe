// Logs in to the hosts, becomes root there, and reads their facts.
import { spawnSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { lookup } from 'node:dns/promises';
import { isIP } from 'node:net';
import { isLoopback } from '../../base/address.ts';
import { errorText } from '../../base/error-text.ts';
import { AgentUnreachable, UsageError } from '../../client/exits.ts';
import { sshDestination } from '../../client/ssh.ts';
import { askLine } from '../../terminal/ask.ts';
import { askSecret } from '../host/setup/ask.ts';
import { withoutSharedIps } from './addresses.ts';
import { dependencyPrograms } from './dependencies.ts';
import { factsScript, type Installation, readFacts } from './facts.ts';
import { type NamedHost, NothingChanged } from './refusals.ts';
import { openShell, type Shell } from './shell.ts';
import { type ClusterStatus, readStatus } from './status.ts';

export interface Host extends NamedHost {
  readonly shell: Shell;
  /** At which its sshd listens. */
  readonly sshPort: string;
}

/** Returns the host with a new shell of root, or throws. */
export type LogIn = (host: Host) => Promise<Host>;

/** Runs `use` with shells of root on all hosts. If one is not available, it throws with the reason of each host. */
export async function withHosts<T>(
  targets: readonly string[],
  use: (hosts: readonly Host[], logInAgain: LogIn) => Promise<T>,
  wayOn = (): string => 'Run the same command to continue.',
): Promise<T> {
  const wrong = targets.find((target) => !/^(ssh:\/\/)?[\w[:][^\s/]*$/.test(target) || /^[^:]*:\d+$/.test(target));
  if (wrong !== undefined) throw new UsageError(`${wrong}: expected HOST, USER@HOST or ssh://USER@HOST:PORT`);
  const shells: Shell[] = [];
  const passwords = sudoPasswords();
  const script = factsScript(dependencyPrograms, randomBytes(16).toString('hex'));
  const interrupted = (): never => {
    process.stderr.write(`\nInterrupted. A host completes a step that it has begun. ${wayOn()}\n`);
    process.exit(130);
  };
  const logInAgain: LogIn = async (host) => {
    host.shell.close();
    const shell = await openShell(host.target, true);
    shells.push(shell);
    await becomeRoot(shell, passwords(host.target));
    return { ...host, shell };
  };
  process.once('SIGINT', interrupted);
  try {
    const hosts: Host[] = [];
    const failures: { readonly target: string; readonly error: unknown }[] = [];
    // One after the other, because ssh and sudo may ask at the terminal.
    for (const target of targets) {
      try {
        const shell = await openShell(target);
        shells.push(shell);
        const sshPort = await becomeRoot(shell, passwords(target));
        hosts.push({ ...readFacts(await shell.must(script)), target, shell, sshPort, sshIps: await sshIpsOf(target) });
      } catch (error) {
        if (error instanceof UsageError || error instanceof Cancelled) throw error;
        failures.push({ target, error });
      }
    }
    if (failures.length === 0) return await use(withoutSharedIps(hosts), logInAgain);
    const refusal = new NothingChanged(failures.map(({ target, error }) => `${target}: ${errorText(error)}`));
    throw failures.some(({ error }) => error instanceof AgentUnreachable)
      ? new AgentUnreachable(refusal.message)
      : refusal;
  } finally {
    process.off('SIGINT', interrupted);
    for (const shell of shells) shell.close();
  }
}

/** Returns the port of sshd, which only the environment of the login has. */
async function becomeRoot(shell: Shell, password: () => Promise<string>): Promise<string> {
  const said = await shell.must('id -u; id -un; echo "$SSH_CONNECTION"; command -v sudo || true');
  const [uid, user, connection = '', sudo] = said.split('\n');
  if (uid !== '0') {
    if (sudo === undefined) throw new Error(`${user} is not root, and the host has no sudo. Log in as root`);
    await shell.sudo(password);
  }
  return connection.split(' ')[3] ?? '22';
}

class Cancelled extends Error {}

/** Returns the source of passwords for a host. The first is its own from an earlier login, or else that of the previous host. */
function sudoPasswords(): (target: string) => () => Promise<string> {
  let last: string | undefined;
  const given = new Map<string, string>();
  return (target) => {
    let tries = 0;
    last = given.get(target) ?? last;
    const next = async (): Promise<string> => {
      if (++tries === 1 && last !== undefined) return last;
      if (process.stdin.isTTY === true) {
        const question = `${tries > 1 ? 'Not accepted. ' : ''}Password for sudo on ${target}: `;
        const typed = await askLine(question, false).catch((error: Error) => {
          throw new Cancelled(error.message);
        });
        last = typed;
        return typed;
      }
      if (tries > 1) throw new Error('sudo does not accept the password from standard input');
      last = (await askSecret('')).split(/\r?\n/)[0] || undefined;
      if (last !== undefined) return last;
      throw new Error('sudo needs a password. Run the command in a terminal, or pass the password on standard input');
    };
    return async () => {
      const password = await next();
      given.set(target, password);
      return password;
    };
  };
}

/** A jump host may resolve a name differently, so only addresses count there. */
async function sshIpsOf(target: string): Promise<readonly string[]> {
  const settings = spawnSync('ssh', ['-G', '-T', ...sshDestination(target)], { encoding: 'utf8' }).stdout ?? '';
  const name = /^hostname (\S+)/m.exec(settings)?.[1];
  if (name === undefined || (isIP(name) === 0 && /^proxy(jump|command) /m.test(settings))) return [];
  const found = await lookup(name, { all: true }).catch(() => []);
  return found.map(({ address }) => address).filter((ip) => !isLoopback(ip));
}

/** What the host has now. `installed` tells what it had at the login. */
export async function installationOn({ shell }: Host): Promise<Installation | null> {
  return readFacts(await shell.must(factsScript([], ''))).installed;
}

/** The cluster as this host sees it, or why its agent does not tell. */
export async function statusOn({ shell, hostname }: Host): Promise<ClusterStatus | string> {
  // A command that works on one host asks the others too.
  const { output } = await shell.run('stellwerk status --json').catch((error: Error) => {
    throw Object.assign(error, { message: `the connection to ${hostname} is lost: ${error.message}` });
  });
  return readStatus(output) ?? output.trim().split('\n')[0] ?? '';
}
