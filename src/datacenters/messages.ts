import { type ByName, isAmount, isData, type Report, readReport, siteNamePattern } from './report.ts';

/** The lowest and the highest number of the protocol that this version speaks. */
export const protocols = [1, 1] as const;

/** The first message in each direction. Its fields keep their meaning in all protocols. */
export interface Hello {
  readonly kind: 'hello';
  readonly protocols: readonly [lowest: number, highest: number];
  readonly version: string;
  readonly site: string;
  readonly node: string;
  /** Changes whenever a node begins to keep the links of its site. */
  readonly session: string;
  /** Counts the connections that the sender has dialled in this session; 0: it has accepted this one. */
  readonly attempt: number;
  readonly at: number;
}

/** Part of each message after the first. */
export interface Pulse {
  /** On the sender's monotonic clock. The receiver only returns it in `echo`. */
  readonly at: number;
  /** The last `at` that the sender has received on this connection, and how long ago that was. */
  readonly echo: readonly [at: number, agoMs: number];
  /** The sender's time of day, only to show the difference. */
  readonly wall: number;
  /** False: the site has no leader now. */
  readonly leads: boolean;
  /** The nodes that the sender sees, including itself. */
  readonly alive: number;
  /** Milliseconds since the sender has heard each third site. */
  readonly heard: ByName<number>;
  /** The sender prefers the reports of another leader of the receiver's site. */
  readonly outvoted: boolean;
}

export interface Beat extends Pulse {
  readonly kind: 'beat';
}

export interface ReportMessage extends Pulse {
  readonly kind: 'report';
  /** Increases within a session. */
  readonly number: number;
  readonly report: Report;
}

export type Message = Hello | Beat | ReportMessage;

function isPair(value: unknown): value is readonly [number, number] {
  return Array.isArray(value) && isAmount(value[0]) && isAmount(value[1]);
}

function isWord(value: unknown): value is string {
  return typeof value === 'string' && /^[\w.+-]{1,64}$/.test(value);
}

function malformed(kind: string): Error {
  return new Error(`a ${kind} is malformed`);
}

/** Returns null for a kind that a later version has added. Throws if a known kind is malformed. */
export function readMessage(given: unknown): Message | null {
  if (!isData(given)) throw new Error('a message is not an object');
  const { kind, at } = given;
  if (kind === 'hello') {
    const { protocols: range, version, site, node, session, attempt } = given;
    if (!isPair(range) || !isWord(version) || !isWord(node) || !isWord(session)) throw malformed(kind);
    if (!isWord(site) || !siteNamePattern.test(site) || !isAmount(attempt) || !isAmount(at)) throw malformed(kind);
    return { kind, protocols: [range[0], range[1]], version, site, node, session, attempt, at };
  }
  if (kind !== 'beat' && kind !== 'report') return null;
  const { echo, wall, alive, heard, number, report } = given;
  if (!isAmount(at) || !isPair(echo) || typeof wall !== 'number' || !isAmount(alive)) throw malformed(kind);
  const ages = Object.entries(isData(heard) ? heard : {}).filter(
    (entry): entry is [string, number] => siteNamePattern.test(entry[0]) && isAmount(entry[1]),
  );
  const pulse: Pulse = {
    at,
    echo: [echo[0], echo[1]],
    wall,
    leads: given.leads === true,
    alive,
    heard: Object.fromEntries(ages),
    outvoted: given.outvoted === true,
  };
  if (kind === 'beat') return { kind, ...pulse };
  if (!isAmount(number) || !isData(report)) throw malformed(kind);
  return { kind, ...pulse, number, report: readReport(report) };
}
