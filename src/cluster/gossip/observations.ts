import { type Edit, isLive, put } from './edit.ts';
import type { Observation } from './message.ts';
import { tryToDraw } from './roster.ts';
import type { Peer } from './state.ts';

/**
 * Selects some of this node's direct knowledge for a node that pings it. In a large cluster two nodes rarely meet, but
 * each should know of all others that they are alive, what they report and the round-trip time to one node.
 */
export function observations(draft: Edit, receiver: string): Observation[] {
  const { env, state } = draft;
  const told = (peer: Peer): boolean =>
    isLive(peer) && peer.report !== null && peer.lastReportDirectMs !== null && peer.record.id !== receiver;
  const max = Math.min(state.config.observationsPerAck, state.live - 1);
  return tryToDraw(draft, max, told).flatMap(({ record, lastReportDirectMs, report, roundtrip }) =>
    lastReportDirectMs === null || report === null
      ? []
      : [
          {
            id: record.id,
            ageMs: age(env.nowMs, lastReportDirectMs),
            report: { peers: report.peers, scanMs: report.scanMs },
            roundtrip: roundtrip === null ? null : { ageMs: age(env.nowMs, roundtrip.atMs), tookMs: roundtrip.tookMs },
          },
        ],
  );
}

function age(nowMs: number, atMs: number): number {
  return Math.max(0, Math.round(nowMs - atMs));
}

/** Keeps the newest of several reports. If a node is considered dead here, only the node itself can change that. */
export function hearObservation(draft: Edit, { id, ageMs, report, roundtrip }: Observation): void {
  const { env, state } = draft;
  const peer = state.peers.get(id);
  if (peer === undefined || !isLive(peer)) return;
  const atMs = env.nowMs - ageMs;
  const measuredMs = roundtrip === null ? 0 : env.nowMs - roundtrip.ageMs;
  const newerReport = peer.report === null || peer.report.atMs < atMs;
  const newerRoundtrip =
    roundtrip !== null && (peer.hearsayRoundtrip === null || peer.hearsayRoundtrip.atMs < measuredMs);
  put(draft, {
    ...peer,
    lastSignMs: Math.max(peer.lastSignMs, atMs),
    report: newerReport ? { ...report, atMs } : peer.report,
    hearsayRoundtrip: newerRoundtrip ? { atMs: measuredMs, tookMs: roundtrip.tookMs } : peer.hearsayRoundtrip,
  });
}
