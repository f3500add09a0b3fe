import type { Labels } from '../query/dataset.ts';
import { fulfils } from '../query/label-index.ts';
import type { Rule } from '../query/rule.ts';
import type { NumberKind, Sample } from '../query/sample.ts';
import type { SeriesSource } from '../query/source.ts';
import { encodeReply } from './encode.ts';
import { limits } from './limits.ts';
import type { SeriesKey, StateRow } from './message.ts';
import { encodeRows } from './rows.ts';

/**
 * The data that one filter selects on this node, for all its subscribers. Changes are encoded once, however many
 * subscribers there are. A subscriber that missed a step gets a message with the newest rows instead.
 */
export interface Feed {
  /** Adds the scans since the last call. */
  advance(source: SeriesSource): void;
  /** The number of rows so far. It only increases. */
  place(): number;
  /** An encoded message for a subscriber at `place` (null: at the start) that wants this many rows. */
  next(place: number | null, samples: number, source: SeriesSource): FeedMessage;
}

export type FeedMessage =
  | { readonly kind: 'nothing' }
  | { readonly kind: 'body'; readonly body: Uint8Array }
  | { readonly kind: 'refused'; readonly reason: string };

interface Slot {
  /** Null: the id belongs to another series now. */
  id: number | null;
  readonly kind: NumberKind;
  readonly labels: Labels;
  missingFor: number;
}

/**
 * If more than this share of the dictionary has not been seen for the length of a mirror, the dictionary is rebuilt.
 */
const deadShare = 0.5;
const fewDead = 64;

export function createFeed(filter: string, rule: Rule): Feed {
  return rule.source === 'Tip' ? statesFeed(filter, rule) : seriesFeed(filter, rule);
}

function seriesFeed(filter: string, rule: Rule): Feed {
  let slots: Slot[] = [];
  let byId = new Map<number, number>();
  let last: Sample[] = [];
  let newest: number | null = null;
  let movedMs = 0;
  let place = 0;
  /** The message from the previous place to the current one. */
  let increment: { readonly from: number; readonly body: Uint8Array } | null = null;
  let refused: string | null = null;

  /** Rebuilds the dictionary from the series of the newest rows. */
  const begin = (source: SeriesSource, missed: number): void => {
    slots = [];
    byId = new Map();
    for (const id of source.index.match(rule.condition)) {
      if (source.history(id, limits.maxSamples).some((sample) => sample !== null)) addSlot(source, id);
    }
    last = slots.map(({ id }) => (id === null ? null : source.tip(id)));
    newest = source.scanTimes[0] ?? null;
    place += missed;
    increment = null;
    refused = slots.length > limits.maxSlots ? tooMany(slots.length) : null;
  };

  const addSlot = (source: SeriesSource, id: number): Slot | null => {
    const kind = source.kind(id);
    const labels = source.index.labels(id);
    if (kind === undefined || labels === undefined) return null;
    const slot = { id, kind, labels, missingFor: 0 };
    byId.set(id, slots.length);
    slots.push(slot);
    return slot;
  };

  /** Gives new slots to series whose slot has become invalid. Returns the keys of the new slots. */
  const follow = (source: SeriesSource): SeriesKey[] => {
    const keys: SeriesKey[] = [];
    // The new series of a reused id may be outside the filter, so all slots are checked.
    for (const [id, at] of byId) {
      const slot = slots[at];
      const labels = source.index.labels(id);
      if (slot === undefined || (labels !== undefined && sameLabels(slot.labels, labels))) continue;
      slot.id = null;
      byId.delete(id);
    }
    for (const id of source.index.match(rule.condition)) {
      if (byId.has(id) || source.tip(id) === null) continue;
      const made = addSlot(source, id);
      if (made !== null) keys.push({ kind: made.kind, labels: made.labels });
    }
    return keys;
  };

  /**
   * Must match the state on which the next increment is based, so it excludes a scan that ended after the last advance.
   */
  const snapshot = (samples: number, source: SeriesSource): FeedMessage => {
    const ahead = newest === null ? -1 : source.scanTimes.indexOf(newest);
    if (ahead < 0) return { kind: 'nothing' };
    const there = source.scanTimes.length - ahead;
    for (let count = Math.min(samples, there); count >= 1; count = Math.floor(count / 2)) {
      const columns = slots.map(({ id }) => (id === null ? [] : source.history(id, ahead + count).slice(ahead)));
      const times = source.scanTimes.slice(ahead, ahead + count).reverse();
      const rows = times.map((_, row) => columns.map((column) => column[count - 1 - row] ?? null));
      const body = encodeReply({
        kind: 'stats',
        stats: {
          filter,
          anew: true,
          times,
          states: null,
          keys: slots.map(({ kind, labels }) => ({ kind, labels })),
          rows: encodeRows(rows, { kinds: slots.map(({ kind }) => kind), last: [] }),
          whole: count === there,
        },
      });
      if (body.length <= limits.maxMessageBytes) return { kind: 'body', body };
    }
    return { kind: 'refused', reason: 'one scan of it does not fit a message' };
  };

  return {
    advance(source) {
      const now = source.scanTimes[0];
      // The clock was set, so the times sent before are no longer valid.
      if (source.movedMs !== movedMs) newest = null;
      ({ movedMs } = source);
      if (now === undefined || now === newest) return;
      const known = newest === null ? -1 : source.scanTimes.indexOf(newest);
      const dead = slots.filter(({ missingFor }) => missingFor > limits.maxSamples).length;
      if (known < 0 || known > limits.maxSamples || (dead > fewDead && dead > slots.length * deadShare)) {
        begin(source, known < 0 ? limits.maxSamples : known);
        return;
      }
      const keys = follow(source);
      if (slots.length > limits.maxSlots) {
        begin(source, known);
        return;
      }
      const columns = slots.map(({ id }) =>
        id === null ? [] : known === 1 ? [source.tip(id)] : source.history(id, known),
      );
      const times = source.scanTimes.slice(0, known).reverse();
      const rows = times.map((_, row) => columns.map((column) => column[known - 1 - row] ?? null));
      for (const [index, slot] of slots.entries()) {
        slot.missingFor = (rows.at(-1)?.[index] ?? null) === null ? slot.missingFor + known : 0;
      }
      const encoded = encodeRows(rows, { kinds: slots.map(({ kind }) => kind), last });
      const body = encodeReply({
        kind: 'stats',
        stats: { filter, anew: false, times, keys, rows: encoded, whole: false, states: null },
      });
      increment = body.length <= limits.maxMessageBytes ? { from: place, body } : null;
      newest = now;
      place += known;
    },
    place: () => place,
    next(from, samples, source) {
      if (from === place) return { kind: 'nothing' };
      if (refused !== null) return { kind: 'refused', reason: refused };
      if (increment !== null && from === increment.from) return { kind: 'body', body: increment.body };
      const missed = from === null ? 0 : place - from;
      return snapshot(Math.min(limits.maxSamples, Math.max(samples, missed)), source);
    },
  };
}

/** States have no history, so subscribers get the current ones. */
function statesFeed(filter: string, rule: Rule): Feed {
  let place = 0;
  let text = '';
  let body: Uint8Array | null = null;
  let refused: string | null = null;
  return {
    advance(source) {
      const now = source.scanTimes[0];
      if (now === undefined) return;
      const states = source
        .states()
        .filter(({ labels }) => fulfils(labels, rule.condition))
        .map(({ labels, timestamp, since, text: words }): StateRow => {
          return { labels, timestamp: timestamp === now ? null : timestamp, since, text: words };
        });
      const next = JSON.stringify(states);
      if (place > 0 && next === text) return;
      text = next;
      place += 1;
      refused = states.length > limits.maxSlots ? tooMany(states.length) : null;
      if (refused !== null) return;
      body = encodeReply({
        kind: 'stats',
        stats: { filter, anew: true, times: [], keys: [], rows: new Uint8Array(), whole: true, states },
      });
      if (body.length > limits.maxMessageBytes) refused = 'it does not fit a message';
    },
    place: () => place,
    next(from) {
      if (from === place) return { kind: 'nothing' };
      if (refused !== null) return { kind: 'refused', reason: refused };
      return body === null ? { kind: 'nothing' } : { kind: 'body', body };
    },
  };
}

function tooMany(count: number): string {
  return `it selects ${count} series, more than ${limits.maxSlots}`;
}

function sameLabels(a: Labels, b: Labels): boolean {
  if (a === b) return true;
  const names = Object.keys(a);
  return names.length === Object.keys(b).length && names.every((name) => Object.hasOwn(b, name) && a[name] === b[name]);
}
