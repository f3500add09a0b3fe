import { createHash } from 'node:crypto';
import { type ClusterEvent, type EventFilter, type EventsAnswer, usualEvents } from './api.ts';
import { byTime, bytesOf, dayOf, type EventRecord, isRecord, recordOf, replaces, trimmed } from './record.ts';

/** Only days with events count, so that a wrong clock cannot empty the timeline. */
export const keptDays = 35;
/** About 2 000 events. */
export const maxDayBytes = 512 * 1024;

interface Day {
  readonly records: Set<EventRecord>;
  bytes: number;
  /** Null: it must be computed again. */
  summary: { readonly sorted: readonly EventRecord[]; readonly digest: string } | null;
}

/** The events that this host knows. Merging is commutative and idempotent, so hosts need no common order. */
export class Timeline {
  readonly #byId = new Map<string, EventRecord>();
  readonly #days = new Map<string, Day>();
  readonly #latest = new Map<string, EventRecord>();
  readonly #onChange: (day: string) => void;

  constructor(onChange: (day: string) => void = () => {}) {
    this.#onChange = onChange;
  }

  get(id: string): EventRecord | undefined {
    return this.#byId.get(id);
  }

  readonly latest = (subject: string): EventRecord | undefined => this.#latest.get(subject);

  /** The newest record of each subject. */
  allLatest(): readonly EventRecord[] {
    return [...this.#latest.values()];
  }

  /** Takes the valid records that are new or newer. Returns those that it keeps. */
  merge(given: readonly unknown[]): readonly EventRecord[] {
    const taken = given.filter(isRecord).filter((record) => this.#put(record));
    for (const name of new Set(taken.map(({ at }) => dayOf(at)))) this.#trim(name);
    for (const name of this.days().slice(keptDays)) {
      for (const record of this.#days.get(name)?.records ?? []) this.#remove(record);
    }
    return taken.filter((record) => this.#byId.get(record.id) === record);
  }

  /** Newest first. */
  days(): readonly string[] {
    return [...this.#days.keys()].sort().reverse();
  }

  /** Oldest first. */
  recordsOf(day: string): readonly EventRecord[] {
    return this.#summaryOf(day)?.sorted ?? [];
  }

  /** By day. */
  digests(): Readonly<Record<string, string>> {
    return Object.fromEntries(this.days().map((day) => [day, this.#summaryOf(day)?.digest ?? '']));
  }

  find(filter: EventFilter): Omit<EventsAnswer, 'notes'> {
    const limit = filter.limit ?? usualEvents;
    const first = dayOf(filter.since ?? 0);
    const found: EventRecord[] = [];
    for (const day of this.days()) {
      if (day < first || found.length > limit) break;
      found.push(
        ...this.recordsOf(day)
          .filter((record) => matches(record, filter))
          .reverse(),
      );
    }
    return { events: found.slice(0, limit).reverse().map(shown), more: found.length > limit };
  }

  #summaryOf(name: string): Day['summary'] {
    const day = this.#days.get(name);
    if (day === undefined) return null;
    if (day.summary === null) {
      const sorted = [...day.records].sort(byTime);
      day.summary = { sorted, digest: createHash('sha256').update(JSON.stringify(sorted)).digest('hex').slice(0, 16) };
    }
    return day.summary;
  }

  #put(record: EventRecord): boolean {
    const old = this.#byId.get(record.id);
    if (old !== undefined && !replaces(record, old)) return false;
    if (old !== undefined) this.#remove(old);
    const name = dayOf(record.at);
    const day = this.#days.get(name) ?? { records: new Set(), bytes: 0, summary: null };
    this.#days.set(name, day);
    day.records.add(record);
    day.bytes += bytesOf(record);
    day.summary = null;
    this.#byId.set(record.id, record);
    if (record.subject !== undefined && byTime(record, this.#latest.get(record.subject) ?? record) >= 0)
      this.#latest.set(record.subject, record);
    this.#onChange(name);
    return true;
  }

  #remove(record: EventRecord): void {
    const name = dayOf(record.at);
    const day = this.#days.get(name) as Day;
    day.records.delete(record);
    day.bytes -= bytesOf(record);
    day.summary = null;
    if (day.records.size === 0) this.#days.delete(name);
    this.#byId.delete(record.id);
    if (record.subject !== undefined && this.#latest.get(record.subject) === record)
      this.#latest.delete(record.subject);
    this.#onChange(name);
  }

  #trim(name: string): void {
    const day = this.#days.get(name);
    if (day === undefined || day.bytes <= maxDayBytes) return;
    const text = `${name} (UTC) had too many events. The oldest of the most frequent ones are not kept.`;
    this.#put(recordOf(['dropped', name], { at: Date.parse(name), kind: 'dropped', level: 'warning', text }));
    const kept = new Set(trimmed([...day.records], maxDayBytes));
    for (const record of day.records) if (!kept.has(record)) this.#remove(record);
  }
}

/** The loss of a host can explain what happened to any app. */
const ofAllApps: readonly string[] = ['host-lost', 'host-returned', 'dropped'];

function matches(event: ClusterEvent, { app, host, since, until, kinds }: EventFilter): boolean {
  return (
    (app == null || event.app === app || ofAllApps.includes(event.kind)) &&
    (host == null || event.host === host || event.kind === 'dropped') &&
    (since == null || (event.lastAt ?? event.at) >= since) &&
    (until == null || event.at <= until) &&
    (kinds === undefined || kinds.includes(event.kind))
  );
}

function shown({ version: _version, subject: _subject, alerts: _alerts, ...event }: EventRecord): ClusterEvent {
  return event;
}
