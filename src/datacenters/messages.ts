import * as v from 'valibot';
import { isTrue } from '../base/lenient.ts';
import { anyObject, BadInput, type Parsed, parse, text } from '../base/schema.ts';
import { type ByName, isAmount, isData, readReport, siteNamePattern } from './report.ts';

/** The lowest and the highest number of the protocol that this version speaks. */
export const protocols = [1, 1] as const;

const amount = v.pipe(v.number(), v.finite(), v.minValue(0));
const word = text(/^[\w.+-]{1,64}$/);

/** The first message in each direction. Its fields keep their meaning in all protocols. */
const hello = v.object({
  kind: v.literal('hello'),
  /** The lowest and the highest. */
  protocols: v.tuple([amount, amount]),
  version: word,
  site: text(siteNamePattern),
  node: word,
  /** Changes whenever a node begins to keep the links of its site. */
  session: word,
  /** Counts the connections that the sender has dialled in this session; 0: it has accepted this one. */
  attempt: amount,
  at: amount,
});

/** Leaves out what it does not understand, because the other site may run another version. */
function agesOf(given: unknown): ByName<number> {
  const ages = Object.entries(isData(given) ? given : {}).filter(
    (entry): entry is [string, number] => siteNamePattern.test(entry[0]) && isAmount(entry[1]),
  );
  return Object.fromEntries(ages);
}

/** Part of each message after the first. */
const pulse = v.object({
  /** On the sender's monotonic clock. The receiver only returns it in `echo`. */
  at: amount,
  /** The last `at` that the sender has received on this connection, and how many milliseconds ago that was. */
  echo: v.tuple([amount, amount]),
  /** The sender's time of day, only to show the difference. */
  wall: v.number(),
  /** False: the site has no leader now. */
  leads: isTrue,
  /** The nodes that the sender sees, including itself. */
  alive: amount,
  /** Milliseconds since the sender has heard each third site. */
  heard: v.pipe(v.optional(v.unknown(), null), v.transform(agesOf)),
  /** The sender prefers the reports of another leader of the receiver's site. */
  outvoted: isTrue,
});

const beat = v.object({ kind: v.literal('beat'), ...pulse.entries });

const report = v.object({
  kind: v.literal('report'),
  ...pulse.entries,
  /** Increases within a session. */
  number: amount,
  report: v.pipe(
    anyObject,
    v.transform((given) => readReport(given)),
  ),
});

export const messageSchema = v.variant('kind', [hello, beat, report]);

export type Hello = Parsed<typeof hello>;
export type Pulse = Parsed<typeof pulse>;
export type Beat = Parsed<typeof beat>;
export type ReportMessage = Parsed<typeof report>;
export type Message = Parsed<typeof messageSchema>;

/** Returns null for a kind that a later version has added. Throws if a known kind is malformed. */
export function readMessage(given: unknown): Message | null {
  const { kind } = parse(anyObject, given);
  if (!messageSchema.options.some(({ entries }) => entries.kind.literal === kind)) return null;
  try {
    return parse(messageSchema, given);
  } catch (error) {
    throw error instanceof BadInput ? new Error(`a ${kind} is malformed: ${error.message}`) : error;
  }
}
