import type { ContainerSpec } from '../../native/container.ts';
import { noOptions } from '../command-line/global-options.ts';
import type { ContainerCommand } from '../config/command.ts';
import { tellingVariables, writePlan } from '../fast-path/write.ts';
import type { Start } from '../run/command.ts';
import { ownCapsule } from '../run/own-capsule.ts';
import type { Performance } from './performance.ts';

interface ReadyStart {
  readonly command: ContainerCommand;
  /** The command's name as given on the command line. */
  readonly word: string;
  readonly args: readonly string[];
  readonly start: Start;
  /** The number of volumes that the command initializes. */
  readonly fills: number;
}

/** Returns a callback that writes the plan after a successful start; null if the next start also needs Node. */
export function plannedStart(
  performance: Performance,
  { fills, ...started }: ReadyStart,
): ((spec: ContainerSpec) => void) | null {
  if (process.env.VAGGA_NO_FAST_PATH || ownCapsule() !== null || performance.copy !== undefined) return null;
  // These variables request output that the fast path does not print.
  if (tellingVariables.some((name) => process.env[name])) return null;
  if (fills > 0 || !isPlannable(performance, started.command)) return null;
  const { place } = performance;
  return (spec) => {
    const why = writePlan({ ...started, place, spec });
    if (why !== null && process.env.VAGGA_DEBUG_FAST_PATH) place.tell(`vagga: fast path: no plan: ${why}`);
  };
}

/** Whether the fast path supports everything that the command uses. Otherwise the command runs through Node. */
function isPlannable({ options, done }: Performance, command: ContainerCommand): boolean {
  // -e and -E come last in the environment, and the fast path reads them itself.
  const { environ: _, useEnv: __, ...others } = options;
  const { environ: ___, useEnv: ____, ...usual } = noOptions;
  return (
    JSON.stringify(others) === JSON.stringify(usual) &&
    done.size === 1 && // this command alone
    command.prerequisites.length === 0 &&
    command.options === null &&
    command.banner === null &&
    command.bannerDelay === 0 &&
    command.expectInotifyLimit === null &&
    command.passTcpSocket === null &&
    command.network === null &&
    command.pid1mode === 'wait' &&
    command.writeMode === 'read-only' &&
    [...command.volumes.values()].every(({ tag }) => tag !== 'VaggaBin')
  );
}
