// Runs the commands that `status` advises, as a trusting operator would, and notes whether they help.
import { type Mend, switchOff } from './faults.ts';
import type { Followed } from './history.ts';
import type { SoakHost } from './host.ts';
import type { Operator } from './operator.ts';
import { type Advised, advisedIn, problemsIn, type Reported, type StatusOutput } from './status.ts';

const helpsWithinMs = 60_000;

function isListed({ kind, host, app }: Reported, status: StatusOutput): boolean {
  return problemsIn(status).some((each) => each.kind === kind && each.host === host && each.app === app);
}

/** Null: the command belongs on a host that the operator cannot reach. */
function placeOf(operator: Operator, { command, problem, on }: Advised): SoakHost | null {
  const isLocal = !/^stellwerk (?!setup|doctor|pool)/.test(command);
  const named = (wanted: string | null | undefined) => operator.hosts.find(({ name }) => name === wanted);
  const host = named(on) ?? named(problem.host);
  if (!isLocal || host === undefined) return operator.nextHost();
  return operator.isReachable(host) ? host : null;
}

/** Under two faults, a command may fail or leave the problem. */
async function resultOf(
  operator: Operator,
  advised: Advised,
  code: number,
  isAlone: boolean,
): Promise<Followed['result']> {
  if (code === 2 || code === 127) return 'invalid';
  if (advised.purpose !== 'mend' || !isAlone) return 'fine';
  const isGone = async (): Promise<boolean> => !isListed(advised.problem, await operator.answer());
  if (code !== 0) return (await isGone()) ? 'fine' : 'refused';
  return operator.until('the end of the problem', isGone, helpsWithinMs).then(
    () => 'fine',
    () => 'idle',
  );
}

/** Returns the functions that switch on the hosts which the advice has had switched off. */
export async function followAdvice(
  operator: Operator,
  isWanted: (advised: Advised) => boolean = () => true,
): Promise<readonly Mend[]> {
  const [mends, done] = [[] as Mend[], new Set<string>()];
  const isAlone = operator.faults().length <= 1;
  for (const advised of advisedIn(await operator.answer()).filter(isWanted)) {
    const { command, problem, purpose } = advised;
    const key = command.startsWith('stellwerk ') && purpose === 'look' ? command : `${command} ${problem.host}`;
    // An earlier command may have ended this problem too.
    if (done.has(key) || (purpose !== 'look' && !isListed(problem, await operator.answer()))) continue;
    done.add(key);
    const doomed = operator.hosts.find(({ name, machine }) => name === advised.switchOff && machine !== null);
    // The operator keeps a host on which to work.
    if (purpose === 'mend' && doomed !== undefined && operator.usable().some((host) => host !== doomed))
      mends.push(await switchOff(operator, doomed));
    const [host, atMs] = [placeOf(operator, advised), operator.nowMs()];
    if (host === null) continue;
    operator.note({ advised: command, problem });
    const isConfirmed = advised.switchOff !== null && command.startsWith('stellwerk volumes move');
    // The operator has no terminal, and means what it runs.
    const asks = /^stellwerk volumes (?:move|remove) /.test(command);
    const line = `${command}${isConfirmed ? ' --host-is-off' : ''}${asks ? ' --yes' : ''}`;
    const { code, output } = await operator.shell(line, host);
    const result = await resultOf(operator, advised, code, isAlone);
    operator.history.followed.push({ atMs, kind: problem.kind, command, result, output: output.slice(-400) });
  }
  return mends;
}
