// What the leaders of two sites ask each other. The other site is trusted with its own apps only, so all input is checked.
import { isIP } from 'node:net';
import * as v from 'valibot';
import { plainNamePattern, secretNamePattern } from '../../../apps/model/names.ts';
import type { EndedPair, PairReport, SiteRouters, Unpaired } from '../../../apps/model/standby.ts';
import type { CopyProgress } from '../../../apps/storage/model/host-notes.ts';
import { snapshotIdPattern } from '../../../apps/storage/model/keeper-api.ts';
import { isDeeper } from '../../../base/json.ts';
import { anyJson, type Parsed, type Schema, table, text, tryParse, whole } from '../../../base/schema.ts';
import { volumeIdPattern } from '../../../lithos/volumes/record.ts';
import type { ProtocolOf } from '../../../sync/channel.ts';
import { pieceRequest, senderMessages } from '../../../sync/messages.ts';

type Table<T> = Readonly<Record<string, T>>;

/** The figures of an app that would cause a round of the scheduler each time they change. */
export interface PairFigures {
  /** Of the active site: its volumes and the images of its release. */
  readonly bytes?: number;
  /** Of the active site, by volume. */
  readonly copies?: Table<CopyProgress>;
  /** The digest of the secrets and certificates that the active site has, or that the standby has stored. */
  readonly credentials?: string | undefined;
  /** Of the active site: it has stopped the app for a switch. */
  readonly isUrgent?: true;
  /** Of the active site: all processes have their instances. */
  readonly isServing?: true;
  /** Why the standby has failed to fetch a release or the credentials. */
  readonly failure?: string | undefined;
}

/** Each replaces the previous one. */
export interface SiteReport {
  /** It omits a pair whose role the hosts of the site do not know yet. */
  readonly apps: Table<PairReport>;
  readonly figures: Table<PairFigures>;
  /** All pairs with the receiver. */
  readonly names: readonly string[];
  /** The receiver may still take itself for the active site of these. */
  readonly ended: Table<EndedPair>;
  /** Answers `names` and `ended` of the receiver's last report. */
  readonly unpaired: Table<Unpaired>;
  readonly refusals: Table<string>;
  readonly routers?: SiteRouters | undefined;
  readonly mbit?: number | undefined;
}

export const volumeCalls = ['offer', 'contents', 'chunk'] as const;
export type VolumeCall = (typeof volumeCalls)[number];

export const imageIdPattern = /^[0-9a-f]{20}$/;

const maxEntries = 1000;
const { exactOptional: optional, nullable, picklist: oneOf } = v;
/** A later version may add fields to a report. They reach the schedule, whose size and depth have limits. */
const fields = v.looseObject;
const most = { bytes: 2 * 2 ** 20, depth: 10 } as const;

const list = <S extends v.GenericSchema>(item: S) => v.pipe(v.array(item), v.maxLength(maxEntries));
const keyed = <S extends v.GenericSchema>(keys: RegExp, value: S) =>
  v.pipe(table(text(keys), value), v.maxEntries(maxEntries));
const flag = optional(v.literal(true));
const words = (most: number) => text(new RegExp(`^[^\\0-\\x09\\x0b-\\x1f\\x7f-\\x9f]{0,${most}}$`));
const time = v.pipe(v.number(), v.minValue(0), v.maxValue(8.64e15));
const count = whole(0, 2 ** 40);
const word = text(/^[\w-]{1,64}$/);
const byApp = <S extends v.GenericSchema>(value: S) => keyed(plainNamePattern, value);
export const namePattern = /^\w[\w.-]{0,63}$/;
const byName = <S extends v.GenericSchema>(value: S) => keyed(namePattern, value);
const identity = { id: text(volumeIdPattern), generation: whole(1, 2 ** 40) };
const person = words(1000);

const gap = fields({ snapshot: word, at: time, up_to: optional(time), until: time });
const bases = byName(fields({ ...identity, snapshot: text(snapshotIdPattern), up_to: time, at: time }));

const pairReport = fields({
  pair: word,
  role: oneOf(['active', 'standby']),
  epoch: count,
  handed: optional(oneOf(['switch', 'return'])),
  bases,
  obstacle: optional(words(2000)),
  recovered: flag,
  reset: flag,
  ahead: flag,
  progress: optional(fields({ resumed: time, settled: count, secrets: time, revision: count })),
  volumes: byName(fields({ ...identity, host: optional(words(255)), current: flag, gap: optional(gap) })),
  releases: list(fields({ origin: word, number: count, by: person, at: time, follows: optional(count) })),
  release: optional(count),
  previous: optional(count),
  distrusted: byName(count),
  settings: fields({
    scaled: byName(
      fields({ count: whole(0, 1000), by: person, manifest: optional(count), range: optional(words(200)) }),
    ),
    suspended: byName(fields({ by: person, since: time })),
    paused: optional(fields({ message: words(1000), since: time })),
    lock: optional(fields({ by: person, reason: words(1000), since: time })),
    history: optional(words(1000)),
    renamed: optional(byName(text(namePattern))),
    dropped: optional(byName(count)),
    stems: optional(byName(text(/^[\w.-]{1,100}$/))),
  }),
});

const siteReport: Schema<SiteReport> = fields({
  apps: byApp(pairReport),
  figures: byApp(
    fields({
      bytes: optional(whole(0)),
      copies: optional(
        byName(
          fields({
            upTo: nullable(time),
            problem: nullable(words(2000)),
            bytes: whole(0),
            receiver: optional(words(255)),
          }),
        ),
      ),
      credentials: optional(word),
      isUrgent: flag,
      isServing: flag,
      failure: optional(words(2000)),
    }),
  ),
  names: list(text(plainNamePattern)),
  ended: byApp(fields({ pair: word, epoch: count, bases })),
  unpaired: byApp(oneOf(['absent', 'continued', 'other'])),
  refusals: byApp(words(2000)),
  routers: optional(
    fields({
      addresses: list(
        v.pipe(
          text(/^[0-9a-f.:]+$/i),
          v.check((address) => isIP(address) !== 0),
        ),
      ),
      http: whole(1, 65_535),
      https: whole(1, 65_535),
      domain: optional(words(255)),
    }),
  ),
  mbit: optional(whole(1)),
});

export function readSiteReport(given: unknown): SiteReport {
  const report = isDeeper(given, most.depth) ? undefined : tryParse(siteReport, given);
  if (report === undefined) throw new Error('its report is malformed');
  if (Buffer.byteLength(JSON.stringify(given)) > most.bytes) throw new Error('its report is too large');
  return report;
}

/** Makes a text of this site fit into a report, which the other one would otherwise refuse as a whole. */
export function toldText(given: string, most = 1000): string {
  return given.replace(/[^\P{Cc}\n]/gu, ' ').slice(0, most);
}

const credentials = v.object({
  digest: word,
  secrets: keyed(secretNamePattern, v.object({ value: v.string(), at: time, by: person })),
  certificates: list(v.object({ domain: words(255), source: oneOf(['acme', 'own']), pem: nullable(v.string()) })),
});

export type Credentials = Parsed<typeof credentials>;

const ofImage = v.object({ app: v.string(), image: text(imageIdPattern, 'the id of an image') });
/** The receiver reads it with `readSiteReport`. */
const withReport = v.object({ report: v.unknown() });

export const siteMessages = {
  exchange: [withReport, withReport],
  /** Its sealed values are opened; see seals.ts. */
  release: [v.object({ app: v.string(), origin: v.string() }), v.object({ release: anyJson })],
  credentials: [v.object({ app: v.string() }), credentials],
  image: [ofImage, v.object({ id: v.string(), bytes: whole(), indexBytes: whole() })],
  index: [ofImage, senderMessages.index[1]],
  piece: [v.object({ ...ofImage.entries, request: pieceRequest }), senderMessages.piece[1]],
  /** A request of the replication of volumes, for the host that has or gets them. */
  volume: [
    v.object({ call: oneOf(volumeCalls), body: anyJson }),
    v.object({ data: v.custom<Buffer>(Buffer.isBuffer, 'expected bytes'), status: whole(200, 599) }),
  ],
} as const;

export type SiteProtocol = ProtocolOf<typeof siteMessages>;

/** The body of the call `offer`, as far as the leaders need it. Its volumes are given as `APP/NAME`. */
export const volumeOffer = v.object({ ticket: v.string(), volumes: v.array(v.string()) });
