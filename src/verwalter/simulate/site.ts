import { isObject, type JsonObject } from '../../base/json.ts';
import type { Output } from '../../datacenters/report.ts';
import type { QueuedAction } from '../decide/state.ts';
import type { RoundToRecord } from '../recording/body-of-round.ts';
import { type InputParts, schedulerInput } from '../round/input.ts';
import { recordedOutcome } from '../round/recorded-outcome.ts';
import { runInput } from '../round/run-input.ts';
import { diffSchedules, type Move } from '../schedule/diff.ts';
import type { Schedule } from '../schedule/schedule.ts';
import type { SchedulerRunner } from '../scheduler/runner.ts';
import type { SchedulerSources } from '../scheduler/sources.ts';
import { type ClusterView, during, metricsAt, rulesOf, type VirtualNode, viewAt, virtualNodes } from './cluster.ts';
import type { Plan, PlanEvent } from './plan.ts';

export interface SiteOptions {
  readonly plan: Plan;
  readonly seed: number;
  readonly sources: SchedulerSources;
  readonly runtime: JsonObject;
  readonly runner: Pick<SchedulerRunner, 'run'>;
  readonly strictScheduler?: boolean;
  readonly strictSchedule?: boolean;
  /** Receives each round as a leader would record it, with the name of its data centre. */
  readonly record?: (round: RoundToRecord, site: string | null) => Promise<void>;
}

export type SiteRound = { readonly durationMs: number } & (
  | { readonly ok: false; readonly error: string }
  | {
      readonly ok: true;
      /** Null: the schedule is the same. */
      readonly moves: readonly Move[] | null;
      readonly warnings: readonly string[];
      /** The errors in the answers to actions. */
      readonly refusals: readonly string[];
      readonly datacenters: Output;
    }
);

/** Longer than any `delay` that makes sense. */
const historyLength = 64;

/** One virtual cluster and its schedules. */
export class SimulatedSite {
  /** Null: the plan has no data centres. */
  readonly name: string | null;
  readonly nodes: readonly VirtualNode[];
  /** Ids of the metrics that its schedules have asked for. */
  readonly asked = new Set<string>();
  last: Schedule | null = null;
  leader: string | null = null;
  elections = 0;
  readonly #options: SiteOptions;
  /** With only the events that concern this site. */
  readonly #plan: Plan;
  #waiting: readonly QueuedAction[] = [];
  #history: readonly { readonly sinceMs: number; readonly data: JsonObject }[] = [];

  constructor(name: string | null, nodes: number, options: SiteOptions) {
    this.name = name;
    this.nodes = virtualNodes(nodes, name);
    this.#options = options;
    this.#plan = { ...options.plan, events: options.plan.events.filter((event) => this.#concerns(event)) };
  }

  #concerns({ tag, value }: PlanEvent): boolean {
    if ('datacenter' in value) return (value.datacenter ?? this.name) === this.name;
    return (
      tag !== 'Partition' || this.name === null || this.nodes.some(({ hostname }) => value.nodes.includes(hostname))
    );
  }

  /** The time of day. */
  wallMs(atMs: number): number {
    return this.#plan.events.reduce(
      (ms, { tag, value }) => (tag === 'Skew' && during(value, atMs) ? ms + value.ahead - value.behind : ms),
      this.#plan.start + atMs,
    );
  }

  /** Takes the events of the time from `afterMs` to `atMs`. Returns null if no node is left to lead. */
  advance(afterMs: number, atMs: number): ClusterView | null {
    for (const { tag, value } of this.#plan.events) {
      if (tag === 'Action' && value.at > afterMs && value.at <= atMs)
        this.#waiting = [...this.#waiting, { id: this.#plan.start + atMs + this.#waiting.length, value: value.action }];
      // Its containers start again when the power returns.
      if (tag === 'Site' && during(value, atMs) && this.last !== null)
        this.#history = [
          { sinceMs: value.at + value.for, data: this.last.data },
          { sinceMs: value.at, data: {} },
        ];
    }
    const view = viewAt(this.#plan, this.nodes, atMs, this.leader, this.last);
    if (view !== null && view.leader.hostname !== this.leader) this.elections++;
    this.leader = view?.leader.hostname ?? null;
    return view;
  }

  get hasActions(): boolean {
    return this.#waiting.length > 0;
  }

  async round(
    { leader, members, reached }: ClusterView,
    atMs: number,
    more: Pick<InputParts, 'datacenters' | 'hosts' | 'images'>,
  ): Promise<SiteRound> {
    const { seed, sources, runner, runtime, strictScheduler = false, strictSchedule = false } = this.#options;
    const { last: parent, elections: epoch } = this;
    const parents: readonly Schedule[] = parent === null ? [] : [parent];
    const metrics = metricsAt({ plan: this.#plan, seed, atMs, reached, history: this.#history });
    const timestamp = this.wallMs(atMs);
    const shiftMs = timestamp - this.#plan.start - atMs;
    const reason = this.#waiting.length > 0 ? 'action' : 'timer';
    const input = schedulerInput({
      nowMs: timestamp,
      self: { id: leader.id, addr: `${leader.hostname}:8379`, hostname: leader.hostname, name: leader.hostname },
      epoch,
      reason,
      members: members.map((member) => ({ ...member, lastReportDirect: (member.lastReportDirect ?? 0) + shiftMs })),
      parents,
      parentsMeta: parents.map(({ hash, timestamp: at, origin }) => ({ hash, timestamp: at, origin, holders: [] })),
      actions: this.#waiting,
      runtime,
      ...more,
      metrics,
      metricsCollectedAtMs: Object.keys(metrics).length === 0 ? null : timestamp,
      metricsMissing: [],
      // The real duration would make two runs differ.
      previous: parent === null ? null : { hash: parent.hash, timestamp: parent.timestamp, durationMs: 1 },
    });
    const hosts = new Set(this.nodes.map(({ hostname }) => hostname));
    const run = await runInput({ runner, sources: sources.files, input, hosts, strictScheduler, strictSchedule });
    const { outcome, durationMs } = run;
    const isNew = outcome.ok && outcome.hash !== parent?.hash;
    await this.#options.record?.(
      {
        timestamp,
        epoch,
        reason,
        ...recordedOutcome(outcome),
        changed: isNew,
        durationMs,
        schedulerHash: sources.hash,
        strictScheduler,
        strictSchedule,
        input,
        log: run.log,
        scheduler: sources.files,
        parentHashes: parents.map(({ hash }) => hash),
      },
      this.name,
    );
    if (!outcome.ok) return { ...outcome, durationMs };
    this.#waiting = [];
    const refusals = Object.values(outcome.answers).flatMap((answer) =>
      isObject(answer) && typeof answer.error === 'string' ? [answer.error] : [],
    );
    // Reuse the object of an unchanged schedule, so that it is not compared or stored twice.
    const data: JsonObject = isNew || parent === null ? outcome.data : parent.data;
    this.last = { timestamp, hash: outcome.hash, origin: leader.id, data };
    if (!isNew) return { ...outcome, durationMs, refusals, moves: null };
    for (const rule of rulesOf(data)) this.asked.add(rule);
    this.#history = [{ sinceMs: atMs, data }, ...this.#history].slice(0, historyLength);
    return { ...outcome, durationMs, refusals, moves: diffSchedules(parent?.data ?? {}, data) };
  }
}
