import { hashText } from '../../base/canonical-json.ts';
import { emptyRecord, type Json, type JsonObject } from '../../base/json.ts';
import { timeScale } from '../../base/time-scale.ts';
import type { ParentMeta, QueuedAction, RoundReason } from '../decide/state.ts';
import type { Member, Peers } from '../ports.ts';
import type { Schedule } from '../schedule/schedule.ts';
import { timezonesFor } from './timezones.ts';

export interface InputParts {
  readonly nowMs: number;
  readonly self: Peers['self'];
  readonly epoch: number;
  readonly reason: RoundReason;
  readonly members: readonly Member[];
  readonly parents: readonly Schedule[];
  readonly parentsMeta: readonly ParentMeta[];
  readonly actions: readonly QueuedAction[];
  readonly runtime: JsonObject;
  /** By hostname, with the reason. Absent: none. */
  readonly drained?: Readonly<Record<string, string>>;
  /** The versions of the hosts that are older than the leader, by hostname. */
  readonly outdated?: Readonly<Record<string, string>> | undefined;
  /** Paths of the placed images, by hostname. Absent: no share is configured. */
  readonly images?: Readonly<Record<string, readonly string[]>> | undefined;
  /** Capacity, labels and instances, by hostname. */
  readonly hosts?: JsonObject | undefined;
  readonly datacenters?: JsonObject | undefined;
  readonly metrics: JsonObject;
  readonly metricsCollectedAtMs: number | null;
  readonly metricsMissing: readonly string[];
  readonly previous: { readonly hash: string; readonly timestamp: number; readonly durationMs: number } | null;
}

/** The argument of the scheduler. */
export function schedulerInput(parts: InputParts): JsonObject {
  const { members, self } = parts;
  const peers = emptyRecord<Json>();
  for (const member of [...members].sort((a, b) => (a.id < b.id ? -1 : 1))) peers[member.id] = peerOf(member);
  const known = members.length + 1;
  const fresh = members.filter((member) => member.liveness === 'alive').length + 1;
  const quorum = known <= 2 ? known : Math.floor(known / 2) + 1;
  const input: Record<string, Json> = {
    now: Math.floor(parts.nowMs),
    current_host: self.hostname,
    current_id: self.id,
    epoch: parts.epoch,
    reason: parts.reason,
    parents: parts.parents.map((parent) => parent.data),
    parents_meta: parts.parentsMeta.map((meta) => ({ ...meta })),
    previous:
      parts.previous === null
        ? null
        : { hash: parts.previous.hash, timestamp: parts.previous.timestamp, duration_ms: parts.previous.durationMs },
    actions: Object.fromEntries(parts.actions.map(({ id, value }) => [String(id), value])),
    runtime: parts.runtime,
    peers,
    metrics: parts.metrics,
    metrics_meta: { collected_at: parts.metricsCollectedAtMs, missing: parts.metricsMissing },
    partition: { known, fresh, quorum, minority: fresh < quorum },
  };
  const { drained = {}, images = {}, outdated = {} } = parts;
  if (Object.keys(outdated).length > 0) input.outdated = outdated;
  if (Object.keys(drained).length > 0) input.drained = drained;
  if (Object.keys(images).length > 0) input.images = images;
  if (parts.hosts !== undefined) input.hosts = parts.hosts;
  if (parts.datacenters !== undefined) input.datacenters = parts.datacenters;
  if (timeScale !== 1) input.time_scale = timeScale;
  const timezones = timezonesFor(
    parts.parents.map(({ data }) => data),
    parts.nowMs,
  );
  if (timezones !== undefined) input.timezones = timezones;
  // Uses the known hashes of the parents and the metadata, because they are most of the input.
  const parents = parts.parents.map((parent) => parent.hash);
  input.seed = seedOf({ ...input, parents, runtime: hashOfRuntime(parts.runtime) });
  return input;
}

/** The metadata is the same object until a file changes. */
const runtimeHashes = new WeakMap<JsonObject, string>();

function hashOfRuntime(runtime: JsonObject): string {
  const hash = runtimeHashes.get(runtime) ?? hashText(JSON.stringify(runtime));
  runtimeHashes.set(runtime, hash);
  return hash;
}

/** 48 bits of the input's hash. Recordings contain the seed, so the slower canonical form is not needed. */
function seedOf(input: JsonObject): number {
  return Number.parseInt(hashText(JSON.stringify(input)).slice(0, 12), 16);
}

function peerOf(member: Member): JsonObject {
  return {
    id: member.id,
    addr: member.addr,
    name: member.name,
    hostname: member.hostname,
    schedule: member.schedule === null ? null : { ...member.schedule },
    known_since: Math.floor(member.knownSince),
    last_report_direct: member.lastReportDirect === null ? null : Math.floor(member.lastReportDirect),
    liveness: member.liveness,
    errors: member.errors,
  };
}
