import { isSshTarget, localAgent } from './target.ts';

/** A failed attempt to reach one agent. */
export interface Failure {
  readonly target: string;
  /** Names the target and the error of the system or of ssh. */
  readonly message: string;
}

type Advice = readonly [symptom: RegExp, advice: string];

const noLocalAgent =
  'No agent runs on this host. Name a cluster with --to ssh://USER@HOST or with "cluster" in stellwerk.yaml, or remember one with "stellwerk clusters add NAME ssh://deploy@HOST". On a host of a cluster, check: systemctl status stellwerk-agent';

const directAdvice: readonly Advice[] = [
  [
    /ECONNREFUSED/,
    'No agent listens at that address. Check the port, and on that host: systemctl status stellwerk-agent. If the agent listens on another address only, use --to ssh://USER@HOST',
  ],
  [
    /ENOTFOUND|EAI_AGAIN/,
    'The host name cannot be resolved. Check its spelling, or use an IP address. If it is the name of a cluster, this computer does not know it yet: stellwerk clusters add NAME ssh://deploy@HOST',
  ],
  [
    /ETIMEDOUT|EHOSTUNREACH|ENETUNREACH|no answer within/,
    'The host may be down, or a firewall may block the port. If only ssh is open, use --to ssh://USER@HOST',
  ],
  [/Parse Error/, 'The program at that port is not an agent. For an ssh server, use --to ssh://USER@HOST:PORT'],
];

const sshAdvice: readonly Advice[] = [
  [
    /status 255/,
    'ssh could not log in, and has printed why. If it could not connect, check that the host runs, and its address and port. If the host closed the connection, too many logins may have begun at once (MaxStartups of sshd); repeat the command. If your key was refused, an administrator runs "stellwerk users add NAME KEY", or for a further key "stellwerk users change NAME --add-key KEY".',
  ],
  [
    /Protocol error/,
    'The login printed text of its own. Check that the user has a shell, and that its startup files print nothing.',
  ],
  [/status 127/, 'The login works, but that host has no program stellwerk in its PATH.'],
  [
    /socket hang up|ECONNRESET|ECONNREFUSED/,
    'The login works, but the agent does not answer. On that host, check: systemctl status stellwerk-agent',
  ],
];

/** Lists the failures under `heading`, followed by what the user can do about them. */
export function unreachableText(
  failures: readonly Failure[],
  heading = failures.length > 1 ? 'no host answered' : null,
): string {
  const messages = failures.map(({ message }) => message);
  const advice = new Set(failures.flatMap((failure) => adviceFor(failure) ?? []));
  return [(heading === null ? messages : [heading, ...messages]).join('\n  '), ...advice].join('\n');
}

function adviceFor({ target, message }: Failure): string | undefined {
  if (target.replace('http://', '') === localAgent && message.includes('ECONNREFUSED')) return noLocalAgent;
  return (isSshTarget(target) ? sshAdvice : directAdvice).find(([symptom]) => symptom.test(message))?.[1];
}
