import { formatBytes } from '../../base/quantities.ts';
import { isBelow } from '../../config/paths.ts';
import { covers } from '../../http/access/covered-roles.ts';
import { expiryText } from '../../http/access/token.ts';
import { inRanges } from '../../lithos/config/common.ts';
import { fingerprintOf } from '../../ssh/public-key.ts';
import { isAuthentic } from '../../ssh/signature.ts';
import type { Layout } from '../image/layout.ts';
import { namesOf } from '../image/path.ts';
import type { SyncRefusal } from '../protocols.ts';
import type { Grant } from '../trust/grant.ts';
import { isNews, sameTicket, type Ticket } from '../trust/ticket.ts';
import type { Share } from './config.ts';

/** Pure rules for tickets and indexes. The functions named …Problem return the reason for a refusal, or null. */

const maxAheadMs = 30_000;
const maxUploadAgeMs = 3_600_000;

export interface Authority {
  readonly share: Share;
  readonly clusterName: string;
  /** Already verified. */
  readonly grants: readonly Grant[];
  /** A ticket that another host has stored needs no right. See trust/acceptance.ts. */
  readonly keepsAccepted?: boolean;
}

/** Names of the key file and of the people that may sign this ticket with its key. */
export function signersOf({ key, path }: Ticket, { share, grants }: Authority): readonly string[] {
  const people = grants.filter(
    ({ holder, paths }) => holder === key && paths.some((top) => isBelow(path, top) || isOfStage(path, top, share)),
  );
  const file = share.keys.get(key);
  return [...people.map(({ name }) => name), ...(file === undefined ? [] : [file])];
}

/** Only the shares that `stellwerk setup` writes have apps as their folders. */
function isOfStage(path: string, top: string, { name, grantKeys }: Share): boolean {
  const [app = ''] = namesOf(path);
  const isOfApps = ['apps', 'releases'].includes(name) && grantKeys.includes('stellwerk-hosts');
  return isOfApps && top.startsWith(`/${name}/`) && covers(top.slice(name.length + 2), app);
}

/** Whether the key of the ticket could also sign one for this path. */
export function mayUploadTo(ticket: Ticket, path: string, authority: Authority): boolean {
  return signersOf({ ...ticket, path }, authority).length > 0;
}

export function signerText(ticket: Ticket, authority: Authority): string {
  return signersOf(ticket, authority)[0] ?? fingerprintOf(ticket.key);
}

/** For an upload, the key needs its right now. */
export function uploaderProblem(ticket: Ticket, authority: Authority, nowMs: number): string | null {
  const expiries = authority.grants.map((grant) => expiryText(grant, nowMs));
  const now = { ...authority, keepsAccepted: false, grants: authority.grants.filter((_, at) => expiries[at] === null) };
  const expiry = expiries.find((text, at) => text !== null && authority.grants[at]?.holder === ticket.key);
  return expiry && signersOf(ticket, now).length === 0 ? expiry : ticketProblem(ticket, now, nowMs);
}

export function ticketProblem(ticket: Ticket, authority: Authority, nowMs: number): string | null {
  if (!isAuthentic(ticket.signed)) return 'the signature does not match the ticket';
  if (ticket.cluster !== authority.clusterName) {
    return `the ticket is for the cluster ${JSON.stringify(ticket.cluster)}, not for "${authority.clusterName}"`;
  }
  return configProblem(ticket, authority) ?? (ticket.time > nowMs + maxAheadMs ? clockText(ticket, nowMs) : null);
}

/** These rules apply again before a stored ticket is used, because the config may have changed. */
export function configProblem(ticket: Ticket, authority: Authority): string | null {
  const { name, numLevels, appendOnly, maxSize } = authority.share;
  if (!authority.keepsAccepted && signersOf(ticket, authority).length === 0) {
    const holder = authority.grants.find(({ holder }) => holder === ticket.key);
    const advice =
      holder === undefined
        ? `an administrator runs "stellwerk users add NAME KEY.pub", or adds it to upload-keys of /${name}`
        : `${holder.name} may ${holder.paths.length === 0 ? 'only read' : `upload only below ${holder.paths.join(', ')}`}; an administrator changes this with "stellwerk users change ${holder.name} --apps …"`;
    return `the key ${fingerprintOf(ticket.key)} may not upload to ${ticket.path}; ${advice}`;
  }
  if (namesOf(ticket.path).length !== numLevels)
    return `expected a path of the form /${name}${'/NAME'.repeat(numLevels)}`;
  if (ticket.mode === 'replace' && appendOnly)
    return `/${name} is append-only; choose another name instead of --replace`;
  return ticket.bytes > maxSize
    ? `the image has ${formatBytes(ticket.bytes)}; max-size of /${name} is ${formatBytes(maxSize)}`
    : null;
}

function clockText({ time }: Ticket, nowMs: number): string {
  return `the ticket was signed at ${new Date(time).toISOString()}, but the time here is ${new Date(nowMs).toISOString()}; check both clocks`;
}

/** Further rules for a valid ticket that comes from an uploader. `known`: the current tickets of its path. */
export function uploadRefusal(
  ticket: Ticket,
  known: readonly Ticket[],
  authority: Authority,
  nowMs: number,
): SyncRefusal | null {
  const refuse = (error: string): SyncRefusal => ({ kind: 'refused', error });
  // An uploader that has lost its connection presents the same ticket again.
  if (known.some((each) => sameTicket(each, ticket))) return null;
  if (ticket.time < nowMs - maxUploadAgeMs) return refuse(clockText(ticket, nowMs));
  const newest = known.at(-1);
  if (newest === undefined) return ticket.mode === 'remove' ? refuse(`there is no image ${ticket.path}`) : null;
  if (!isNews(known, ticket)) {
    return refuse(`${signerText(newest, authority)} signed a newer ticket at ${new Date(newest.time).toISOString()}`);
  }
  if (ticket.mode !== 'append' || known.every(({ mode, id }) => mode === 'remove' || id === ticket.id)) return null;
  const advice = authority.share.appendOnly ? 'choose another name' : 'use --replace';
  return { ...refuse(`${ticket.path} exists with other content; ${advice}`), isUnfinished: true };
}

export function layoutProblem(
  { bytes, entries }: Pick<Layout, 'bytes' | 'entries'>,
  ticket: Ticket,
  { owners, name }: Share,
): string | null {
  if (bytes !== ticket.bytes) return `the ticket says ${ticket.bytes} bytes, but the index has ${bytes}`;
  const isForeign = (id: number): boolean => id !== 0 && !inRanges(owners, id);
  const foreign = entries.find(({ uid, gid }) => isForeign(uid) || isForeign(gid));
  if (foreign === undefined) return null;
  return `${JSON.stringify(foreign.path)} belongs to ${foreign.uid}:${foreign.gid}; add these ids to owners of /${name}, or use --owners root`;
}
