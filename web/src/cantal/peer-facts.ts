import { asList, asNumber, asRecord, asText, type JsonRecord } from '../client/json.ts';

/** Combined peer data from GET /all_peers and GET /v1/peers. Null or empty means not reported. */
export interface PeerFacts {
  readonly id: string;
  readonly hostname: string;
  readonly name: string;
  readonly addr: string;
  readonly addresses: readonly string[];
  readonly liveness: string;
  /** fresh, pre-fail, stale, failing */
  readonly freshness: string | null;
  readonly suspectedBy: number;
  readonly version: string | null;
  /** Time since its last direct packet, in ms. */
  readonly silentMs: number | null;
  readonly lastProbeAgoMs: number | null;
  readonly lastReportAgoMs: number | null;
  readonly knownForMs: number | null;
  readonly probesSent: number | null;
  readonly pingsReceived: number | null;
  readonly pongsReceived: number | null;
  readonly roundtripMs: number | null;
  /** As measured by another peer. */
  readonly hearsayMs: number | null;
  readonly skewMs: number | null;
  readonly peers: number | null;
  readonly hasRemote: boolean | null;
}

/** Peers that are silent for longer go into a separate table. */
export const longSilentMs = 300_000;

/** Joins both lists by id and sorts by host name. Values of an unexpected shape count as missing. */
export function peerFacts(allPeers: unknown, v1Peers: unknown, nowMs: number): PeerFacts[] {
  const detailed = byId(v1Peers);
  const listed = byId(allPeers);
  const ids = [...new Set([...detailed.keys(), ...listed.keys()])];
  return ids
    .map((id) => factsOf(id, { ...listed.get(id), ...detailed.get(id) }, nowMs))
    .sort((a, b) => (a.hostname === b.hostname ? compare(a.id, b.id) : compare(a.hostname, b.hostname)));
}

function compare(a: string, b: string): number {
  return a < b ? -1 : a > b ? 1 : 0;
}

function byId(answer: unknown): Map<string, JsonRecord> {
  return new Map(
    asList(asRecord(answer).peers).flatMap((peer): [string, JsonRecord][] => {
      const id = asText(asRecord(peer).id);
      return id === null ? [] : [[id, asRecord(peer)]];
    }),
  );
}

function factsOf(id: string, peer: JsonRecord, nowMs: number): PeerFacts {
  const ago = (at: unknown): number | null => {
    const time = timeOf(at);
    return time === null ? null : Math.max(0, nowMs - time);
  };
  const addr = asText(peer.addr) ?? asText(peer.primary_addr) ?? '';
  const hostname = asText(peer.hostname) ?? asText(peer.name) ?? id.slice(0, 8);
  const lastReportAgoMs = ago(peer.last_report_direct ?? peer.lastReportDirect);
  const report = reportOf(peer.report);
  return {
    id,
    hostname,
    name: asText(peer.name) ?? hostname,
    addr,
    addresses: asList(peer.addresses).flatMap((each) => asText(each) ?? asText(asRecord(each).addr) ?? []),
    liveness: asText(peer.liveness) ?? 'alive',
    freshness: asText(peer.freshness) ?? asText(peer.state),
    suspectedBy: asList(peer.suspectedBy).length,
    version: asText(peer.version),
    silentMs: asNumber(peer.silentMs) ?? lastReportAgoMs,
    lastProbeAgoMs: asNumber(peer.lastProbeAgoMs) ?? ago(peer.last_probe),
    lastReportAgoMs,
    knownForMs: ago(peer.known_since ?? peer.knownSince),
    probesSent: asNumber(peer.probes_sent),
    pingsReceived: asNumber(peer.pings_received),
    pongsReceived: asNumber(peer.pongs_received),
    roundtripMs: asNumber(peer.roundtripMs) ?? roundtripOf(peer.last_roundtrip),
    hearsayMs: roundtripOf(peer.random_peer_roundtrip),
    skewMs: asNumber(peer.skewMs),
    peers: asNumber(report.peers),
    hasRemote: asTruth(report.has_remote) ?? asTruth(peer.hasRemote),
  };
}

function asTruth(value: unknown): boolean | null {
  return typeof value === 'boolean' ? value : null;
}

/** A time, or a tuple or record that begins with one: (ms, addr). */
function timeOf(value: unknown): number | null {
  const record = asRecord(value);
  const inList = asList(value).find((part) => asNumber(part) !== null);
  return (
    asNumber(value) ?? asNumber(inList) ?? asNumber(record.at) ?? asNumber(record.time) ?? asNumber(record.timestamp)
  );
}

/** Accepts (addr, timestamp, duration) or (timestamp, duration), in ms. */
function roundtripOf(value: unknown): number | null {
  const record = asRecord(value);
  return (
    asNumber(value) ??
    asNumber(asList(value).at(-1)) ??
    asNumber(record.ms) ??
    asNumber(record.rtt) ??
    asNumber(record.roundtrip) ??
    asNumber(record.duration)
  );
}

/** {peers, has_remote}, or (ms, {peers, has_remote}). */
function reportOf(value: unknown): JsonRecord {
  const inner = asList(value).find((part) => Object.keys(asRecord(part)).length > 0);
  return inner === undefined ? asRecord(value) : asRecord(inner);
}
