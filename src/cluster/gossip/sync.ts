import { uniform } from '../../base/env.ts';
import type { Rumour } from '../member.ts';
import { type Edit, isLive, send } from './edit.ts';
import { worse } from './membership.ts';
import type { DigestEntry } from './message.ts';
import { isResting } from './rest.ts';
import { draw } from './roster.ts';
import { inFrames, rumourAbout, toldAbout } from './rumours.ts';
import { place } from './sorted.ts';

/**
 * Anti-entropy: sends one peer a digest of as many ids as fit. The receiver sends newer records and asks for missing
 * ones. This handles joins, healed partitions and lost news in the same way.
 */
export function compareViews(draft: Edit): void {
  const { state, env } = draft;
  const wanted = state.syncWith === null ? undefined : state.peers.get(state.syncWith);
  const peer = wanted !== undefined && isLive(wanted) ? wanted : draw(draft, 1, isLive)[0];
  state.syncWith = null;
  // The interval does not depend on the number of nodes, so that the traffic per node stays constant.
  const intervalMs = isResting(state, env.nowMs) ? state.config.restingSyncIntervalMs : state.config.syncIntervalMs;
  state.nextSyncMs = env.nowMs + uniform(env, 0.5, 1.5) * intervalMs;
  if (peer === undefined) return;
  const ids = knownIds(draft);
  const max = state.config.digestEntries;
  const first = ids.length <= max ? 0 : Math.floor(env.random() * ids.length);
  const chosen = ids.slice(first, first + max);
  const to = ids[first + max] ?? null;
  const from = first === 0 ? '' : (chosen[0] ?? '');
  const entries = chosen.flatMap((id) => entryOf(draft, id));
  send(draft, peer.addr, { kind: 'digest', from, to, entries });
}

/** Sorted, including this node. */
function knownIds(draft: Edit): string[] {
  const { roster, self } = draft.state;
  const at = place(roster, self.id);
  return [...roster.slice(0, at), self.id, ...roster.slice(at)];
}

function entryOf(draft: Edit, id: string): DigestEntry[] {
  const held = toldAbout(draft, id);
  return held === null ? [] : [{ id, incarnation: held.incarnation, liveness: held.liveness }];
}

export function answerDigest(
  draft: Edit,
  addr: string,
  from: string,
  to: string | null,
  entries: readonly DigestEntry[],
): void {
  const told = new Map(entries.map((entry) => [entry.id, entry]));
  const better: string[] = [];
  for (const id of knownIds(draft)) {
    if (id < from || (to !== null && id >= to)) continue;
    const held = toldAbout(draft, id);
    if (held === null) continue;
    const theirs = told.get(id);
    if (theirs === undefined || worse(held, theirs)) better.push(id);
  }
  const want = entries.flatMap((entry) => {
    if (draft.state.forgotten.has(entry.id)) return [];
    const held = toldAbout(draft, entry.id);
    const old = held === null ? !draft.state.peers.has(entry.id) : worse(entry, held);
    return old ? [entry.id] : [];
  });
  answerWant(draft, addr, better);
  if (want.length > 0) send(draft, addr, { kind: 'want', ids: want });
}

export function answerWant(draft: Edit, addr: string, ids: readonly string[]): void {
  push(
    draft,
    addr,
    ids.flatMap((id) => rumourAbout(draft, id) ?? []),
  );
}

function push(draft: Edit, addr: string, all: readonly Rumour[]): void {
  const frames = inFrames(draft, all);
  const max = draft.state.config.maxPushPackets;
  // If there are too many packets for one burst, starts at a random one, so that several peers together send all of
  // them.
  const first = frames.length <= max ? 0 : Math.floor(draft.env.random() * frames.length);
  const chosen = [...frames.slice(first), ...frames.slice(0, first)].slice(0, max);
  for (const news of chosen) send(draft, addr, { kind: 'news', news });
}
