// Takes the hosts of a cluster through a change, one after the other, and stops at the first new problem.
import { errorText } from '../../base/error-text.ts';
import { PartlyDone } from '../../client/exits.ts';
import { type Fault, faultsOf, newFaults } from './health.ts';
import type { Host } from './login.ts';
import { isMember, type NamedHost } from './refusals.ts';
import { type Say, sayer } from './report.ts';
import type { TurnOptions } from './turn-options.ts';
import { acceptedFaults, faultsOn, firstStatus, type Start, untilHealthy } from './watch.ts';

interface Step<H = Host> {
  readonly host: H;
  /** An earlier command has stopped in the middle of this host. */
  readonly isUnfinished?: boolean;
  /** The command runs on this host, and ends with its turn. */
  readonly isLocal?: boolean;
}

interface Change extends Pick<Start, 'what' | 'isUnfinished'> {
  readonly hosts: readonly Host[];
  readonly options: TurnOptions;
  readonly judge?: typeof faultsOf;
  /** For a change that ends shells. Default: `hosts`. */
  readonly reachable?: () => Promise<readonly Host[]>;
  /** Called with each new leader that decides the order. */
  readonly onLeader?: (leader: string) => void;
}

export interface Turns {
  /** Its error names the host. Only steps that restart the agent need the leader to come last. */
  each<S extends Step>(
    steps: readonly S[],
    take: (step: S, say: Say) => Promise<void>,
    restarts?: boolean,
  ): Promise<void>;
  /** Waits until the cluster has no faults but those from before the change, or throws. */
  check(host: Host, other?: Pick<Change, 'judge'> & { readonly watchMs?: number }): Promise<void>;
}

/** Refuses a cluster with errors. */
export async function beginTurns(change: Change): Promise<Turns> {
  const { hosts, options, judge: usualJudge = faultsOf, reachable = async () => hosts, onLeader } = change;
  const { deadline: deadlineMs, force: acceptsErrors } = options;
  let leader: string | null = null;
  let told: string | null = null;
  const known = await acceptedFaults(
    () =>
      faultsOn(hosts.filter(isMember), (asked, status) => {
        if (typeof status !== 'string') leader ??= status.leader;
        return usualJudge(asked, status);
      }),
    { ...change, acceptsErrors, deadlineMs },
  );

  /** During an election, the last one counts. */
  async function leaderNow(): Promise<string | null> {
    leader = (await firstStatus(await reachable()).catch(() => null))?.leader ?? leader;
    if (leader !== null && leader !== told) onLeader?.(leader);
    told = leader;
    return leader;
  }

  return {
    async each(steps, take, restarts = true) {
      for (let left = steps; ;) {
        const step = nextStep(left, restarts && left.length > 1 ? await leaderNow() : null);
        if (step === undefined) return;
        left = left.filter((each) => each !== step);
        await take(step, sayer(step.host, hosts)).catch((error: unknown) => {
          throw new Error(`stopped at ${step.host.hostname}: ${errorText(error)}`);
        });
      }
    },
    async check(host, { judge = usualJudge, watchMs = options.watch } = {}) {
      const asked = [host, ...witnessOf(host, await reachable(), known)];
      const look = async (): Promise<readonly Fault[]> => newFaults(await faultsOn(asked, judge), known);
      await untilHealthy(look, { watchMs, deadlineMs }, sayer(host, hosts));
    },
  };
}

/** The error of a command that has begun its change. `wayOn` says how it leaves the hosts, and how to continue. */
export function stopped(error: unknown, wayOn: readonly string[]): Error {
  return new PartlyDone([errorText(error), ...wayOn].join('\n'));
}

/** The leader comes late, so that the cluster elects only once, and a new scheduler finds only new hosts. */
export function nextStep<S extends Step<NamedHost>>(left: readonly S[], leader: string | null): S | undefined {
  const rank = ({ host, isUnfinished, isLocal }: S): number =>
    isUnfinished ? -1 : isLocal ? 2 : Number(host.hostname === leader);
  return left.toSorted((a, b) => rank(a) - rank(b))[0];
}

/** One other host is asked too, because a connection can fail in one direction. */
function witnessOf(host: Host, hosts: readonly Host[], known: readonly Fault[]): readonly Host[] {
  const isSilent = ({ hostname }: Host): boolean => known.some(({ key }) => key === `host ${hostname}`);
  return hosts.filter((each) => each.hostname !== host.hostname && isMember(each) && !isSilent(each)).slice(0, 1);
}
