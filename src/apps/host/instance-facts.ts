import { isLoopback, splitAddr } from '../../base/address.ts';
import type { ContainerEnd, ContainerStatus } from '../../lithos/tree/status.ts';
import type { ReleaseProcess } from '../model/release.ts';
import type { CheckResult } from './checker.ts';
import type { InstanceFacts } from './facts.ts';

const failuresToShut = 3;
/** A program that does not listen is ready after this time. One with a volume may have to initialize it first. */
const steadyMs = 2_000;
const steadyWithVolumeMs = 10_000;

/** Whether the door should be open. `isShut` is the scheduler's finding that other instances pass their checks. */
export function isAdmitted(check: CheckResult, isShut: boolean): boolean {
  return check.hasPassed && !(isShut && check.failures >= failuresToShut);
}

/** `process` is undefined for a job. */
export function instanceFacts(
  container: ContainerStatus,
  process: Pick<ReleaseProcess, 'port' | 'check' | 'volumes'> | undefined,
  check: CheckResult | undefined,
  nowMs: number,
): InstanceFacts {
  const { phase, lastEnd, network, restarts } = container;
  if (phase === 'stopping') return {};
  if (container.waitsFor) return { detail: `waits for ${container.waitsFor}, which still has its volume` };
  if (phase === 'ended') return { result: { ok: lastEnd?.exitCode === 0, text: `ended ${endText(lastEnd)}` } };
  const ends = lastEnd === null ? {} : { ends: restarts + Number(phase === 'waiting'), last_end: endText(lastEnd) };
  if (phase !== 'running') return { ...ends, detail: lastEnd === null ? undefined : `has ended ${endText(lastEnd)}` };
  if (process === undefined) return { ready: true };

  const ageMs = nowMs - (container.startedAtMs ?? nowMs);
  const isSteady = ageMs >= (process.volumes.length > 0 ? steadyWithVolumeMs : steadyMs);
  if (process.port === 'none' || network?.port == null) {
    return { ...ends, ...(isSteady ? withoutPort(process, network?.listens ?? []) : {}) };
  }
  return {
    ...ends,
    ready: network.door === 'open' || undefined,
    port: network.port,
    detail: check?.problem ? `fails its check: ${check.problem}` : undefined,
    failing: (check?.hasPassed && check.failures >= failuresToShut) || undefined,
  };
}

function withoutPort(
  { port, check }: Pick<ReleaseProcess, 'port' | 'check'>,
  listens: readonly string[],
): InstanceFacts {
  if (port === 'none') return { ready: true };
  const reachable = listens.flatMap((text) => splitAddr(text) ?? []).filter(({ host }) => !isLoopback(host));
  const ports = [...new Set(reachable.map((addr) => addr.port))].sort((a, b) => a - b);
  if (port === 'find' && ports.length > 1) {
    return { fatal: true, detail: `listens on ports ${ports.join(' and ')}: set port in stellwerk.yaml` };
  }
  if (port === 'find' && check === 'auto') return { ready: true };
  if (listens.length === 0) return { detail: 'does not listen on any port' };
  return {
    detail: `listens only on ${listens.join(', ')}, and must listen on 0.0.0.0${port === 'find' ? '' : `:${port}`}`,
  };
}

function endText(end: ContainerEnd | null): string {
  if (end?.failure) return `before its start: ${end.failure.message}`;
  if (end?.oomKilled) return 'at its memory limit';
  if (end?.signal) return `by signal ${end.signal}`;
  return end?.exitCode == null ? 'for an unknown reason' : `with code ${end.exitCode}`;
}
