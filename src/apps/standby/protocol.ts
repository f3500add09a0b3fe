// What the leaders of two sites ask each other. The other site is trusted with its own apps only, so all input is checked.
import { isIP } from 'node:net';
import { type Check, fields, flag, list, nullable, oneOf, optional, table, text, whole } from '../../base/checks.ts';
import type { Json } from '../../base/json.ts';
import { volumeIdPattern } from '../../lithos/volumes/record.ts';
import type { Data, PieceRequest, SourceProtocol } from '../../sync/protocols.ts';
import type { GivenCertificate } from '../certificates/exchange.ts';
import { plainNamePattern, secretNamePattern } from '../model/names.ts';
import type { EndedPair, PairReport, SiteRouters, Unpaired } from '../model/standby.ts';
import { snapshotIdPattern } from '../storage/pool/api.ts';
import type { CopyProgress } from '../storage/replication/sender/state.ts';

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

export interface Credentials {
  readonly digest: string;
  readonly secrets: Table<{ readonly value: string; readonly at: number; readonly by: string }>;
  readonly certificates: readonly GivenCertificate[];
}

interface OfImage {
  readonly app: string;
  readonly image: string;
}

export const volumeCalls = ['offer', 'contents', 'chunk'] as const;
export type VolumeCall = (typeof volumeCalls)[number];

export type SiteProtocol = {
  exchange: [{ readonly report: SiteReport }, { readonly report: SiteReport }];
  /** Its sealed values are opened; see seals.ts. */
  release: [{ readonly app: string; readonly origin: string }, { readonly release: Json }];
  credentials: [{ readonly app: string }, Credentials];
  image: [OfImage, { readonly id: string; readonly bytes: number; readonly indexBytes: number }];
  index: [OfImage, SourceProtocol['index'][1]];
  piece: [OfImage & { readonly request: PieceRequest }, SourceProtocol['piece'][1]];
  /** A request of the replication of volumes, for the host that has or gets them. */
  volume: [{ readonly call: VolumeCall; readonly body: Json }, Data & { readonly status: number }];
};

export const imageIdPattern = /^[0-9a-f]{20}$/;

const words = (most: number): Check => text(new RegExp(`^[^\\0-\\x09\\x0b-\\x1f\\x7f-\\x9f]{0,${most}}$`));
const time: Check = (value) => typeof value === 'number' && value >= 0 && value <= 8.64e15;
const count = whole(0, 2 ** 40);
const word = text(/^[\w-]{1,64}$/);
const byApp = (check: Check): Check => table(plainNamePattern, check);
export const namePattern = /^\w[\w.-]{0,63}$/;
const byName = (check: Check): Check => table(namePattern, check);
const identity = { id: text(volumeIdPattern), generation: whole(1, 2 ** 40) };
const person = words(1000);

const gap = fields({ snapshot: word, at: time, up_to: optional(time), until: time });
const bases = byName(fields({ ...identity, snapshot: text(snapshotIdPattern), up_to: time, at: time }));

const pairReport = fields({
  pair: word,
  role: oneOf('active', 'standby'),
  epoch: count,
  handed: optional(oneOf('switch', 'return')),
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

const siteReport = fields({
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
  unpaired: byApp(oneOf('absent', 'continued', 'other')),
  refusals: byApp(words(2000)),
  routers: optional(
    fields({
      addresses: list((value) => typeof value === 'string' && /^[0-9a-f.:]+$/i.test(value) && isIP(value) !== 0),
      http: whole(1, 65_535),
      https: whole(1, 65_535),
      domain: optional(words(255)),
    }),
  ),
  mbit: optional(whole(1)),
});

/** A later version may add fields. They reach the schedule, whose size and depth have limits. */
const most = { bytes: 2 * 2 ** 20, depth: 10 } as const;

function isShallow(value: unknown, depth: number): boolean {
  if (typeof value !== 'object' || value === null) return true;
  return depth > 0 && Object.values(value).every((each) => isShallow(each, depth - 1));
}

export function readSiteReport(given: unknown): SiteReport {
  if (!isShallow(given, most.depth) || !siteReport(given)) throw new Error('its report is malformed');
  if (Buffer.byteLength(JSON.stringify(given)) > most.bytes) throw new Error('its report is too large');
  return given as SiteReport;
}

/** Makes a text of this site fit into a report, which the other one would otherwise refuse as a whole. */
export function toldText(given: string, most = 1000): string {
  return given.replace(/[^\P{Cc}\n]/gu, ' ').slice(0, most);
}

const anyText: Check = (value) => typeof value === 'string';
const credentials = fields({
  digest: word,
  secrets: table(secretNamePattern, fields({ value: anyText, at: time, by: person })),
  certificates: list(fields({ domain: words(255), source: oneOf('acme', 'own'), pem: nullable(anyText) })),
});

export function readCredentials(given: unknown): Credentials {
  if (!credentials(given)) throw new Error('its secrets are malformed');
  return given as Credentials;
}
