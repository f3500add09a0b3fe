// Combines the reports of both sites for the scheduler and for people.

import type { PairFacts, PairReport, PairState, PartnerFacts, SiteRouters } from '../../../apps/model/standby.ts';
import { recoveredText, type StandbyView } from '../../../apps/model/standby-view.ts';
import { formatDuration } from '../../../base/durations.ts';
import { ownEntry } from '../../../base/own-entry.ts';
import { formatBytes } from '../../../base/quantities.ts';
import type { PairFigures, SiteReport } from './messages.ts';
import { isServing, originOf, type PairedApp } from './report.ts';

type Table<T> = Readonly<Record<string, T>>;

/** What the leader knows about another site. */
export interface Knowledge {
  /** The name of this site. */
  readonly here: string;
  /** The last report, however old. */
  readonly told: SiteReport | null;
  readonly isCurrent: boolean;
  /** Why there is no current report, as a sentence. */
  readonly silence: string;
  readonly answers: boolean;
  /** This leader has asked for long enough to go on without an answer. */
  readonly hasWaited: boolean;
  /** These two are of this site. */
  readonly refusals: Table<string>;
  readonly figures: Table<PairFigures>;
  /** By app and origin: the releases that this site has fetched. */
  readonly files: Table<Table<string>>;
  readonly routers: SiteRouters | undefined;
}

/** A copy within a site is behind after the same time. */
const behindMs = 60_000;

function hasCredentials({ told, figures }: Knowledge, app: string): boolean {
  const own = ownEntry(figures, app)?.credentials;
  return own !== undefined && own === ownEntry(told?.figures, app)?.credentials;
}

export function partnerFacts(known: Knowledge): PartnerFacts {
  const { isCurrent, answers, routers } = known;
  const told = isCurrent ? known.told : null;
  const apps = Object.entries(told?.apps ?? {}).map(([name, report]): readonly [string, PairFacts] => [
    name,
    {
      ...report,
      files: ownEntry(known.files, name) ?? {},
      ...(hasCredentials(known, name) && { has_credentials: true }),
    },
  ]);
  const times = Object.entries(known.told?.figures ?? {}).flatMap(([app, { copies = {} }]) =>
    Object.entries(copies).flatMap(([volume, { upTo, receiver }]) =>
      upTo === null ? [] : [[`${app}/${volume} ${receiver}`, upTo]],
    ),
  );
  return {
    apps: Object.fromEntries(apps),
    unpaired: told?.unpaired ?? {},
    ended: told?.ended ?? {},
    refusals: { ...told?.refusals, ...known.refusals },
    ...(routers && { routers }),
    ...(answers ? { answers } : { up_to: Object.fromEntries(times) }),
  };
}

/** `stored` has the times of the copies on the hosts of a standby, by volume. */
export function pairView(app: PairedApp, known: Knowledge, stored: Table<number | null>, nowMs: number): StandbyView {
  const { site, role, since, cause, handed, switching, stayed, recovered, epoch, pair, routers } = app.standby;
  const last = ownEntry(known.told?.apps, app.name);
  const told = known.isCurrent && last?.pair === pair ? last : undefined;
  const ended = ownEntry(known.told?.ended, app.name);
  const isActive = role === 'active';
  const figures = ownEntry(isActive ? known.figures : known.told?.figures, app.name);
  const isRefused = [known, known.told].some((each) => ownEntry(each?.refusals, app.name) !== undefined);
  const volumes = Object.keys(isActive ? app.volumes : app.standby.volumes).map((name) => {
    const copy = ownEntry(figures?.copies, name);
    const paired = ownEntry(app.standby.volumes, name);
    const time = Math.max((copy?.receiver === paired?.host && copy?.upTo) || 0, ownEntry(stored, name) ?? 0);
    const hasCopy = isActive ? paired?.current : ownEntry(stored, name) != null;
    return {
      name,
      host: paired?.host ?? null,
      upTo: hasCopy && time > 0 ? time : null,
      problem: copy?.problem ?? null,
      bytes: copy?.bytes ?? 0,
      isSent: !isRefused && !recovered && !told?.recovered && ownEntry(told?.volumes, name) !== undefined,
    };
  });
  const obstacle = (isActive ? told?.obstacle : app.standby.obstacle) ?? null;
  const release = (isActive ? told?.release : app.release) ?? null;
  const times = volumes.map(({ upTo }) => upTo ?? 0);
  const reset = resetLack(app, known.here, told);
  const lack =
    reset ??
    recoveryLack(app, told) ??
    (known.isCurrent ? ownEntry(known.refusals, app.name) : null) ??
    pairLack(app, known, told !== undefined) ??
    (obstacle && `It cannot start: ${obstacle}`) ??
    // A release with a new volume waits for its first copy.
    (release === null
      ? null
      : volumeLack(
          volumes.filter(({ upTo }) => upTo === null),
          nowMs,
        )) ??
    releaseLack(app, known, told) ??
    volumeLack(volumes, nowMs);
  return {
    ...{ site, role, since, ...(cause && { cause }), ...(handed && { handed }), ...(stayed && { stayed }) },
    ...(switching && { switching: switching.phase }),
    ...(recovered && { recovered }),
    ...(reset !== null && { isAhead: true }),
    here: known.here,
    release,
    hasRoom: release === null && obstacle === null ? null : obstacle === null,
    volumes,
    upTo: times.length === 0 || times.includes(0) ? null : Math.min(...times),
    lack,
    isHeard: told !== undefined,
    ...(areBothStandbys(app.standby, told) && { runsNowhere: true }),
    isServing: isActive ? isServing(app) : told?.role === 'active' && figures?.isServing === true,
    isUndisputed:
      (last?.pair !== pair || last.epoch <= epoch || last.recovered === true) &&
      (ended?.pair !== pair || ended.epoch <= epoch) &&
      (known.hasWaited || (known.isCurrent && !isUnannounced(known.told, app.name))),
    forwards: (routers?.addresses.length ?? 0) > 0,
  };
}

/** During a switch, one of them has `handed`. */
function areBothStandbys(own: PairState, told: PairState | undefined): boolean {
  return [own, told].every((each) => each?.role === 'standby' && !each.handed && !each.recovered);
}

/** The active site was reset to an earlier disk. */
function resetLack({ name, standby: own }: PairedApp, here: string, told: PairReport | undefined): string | null {
  const isActive = own.role === 'active';
  const [active, standby] = isActive ? [own, told] : [told, own];
  if (told?.role === own.role || !(active?.reset || standby?.ahead)) return null;
  const [reset, other] = isActive ? [here, own.site] : [own.site, here];
  const effect = active?.reset
    ? `It has missed a change of roles or the move or restore of a volume, and keeps ${name} stopped.`
    : `${other} keeps its later releases, settings and secrets of ${name}, and takes no new ones.`;
  return `The site ${reset} was reset to an earlier disk. ${effect} To continue with what ${other} has, which drops the changes since the reset: stellwerk sites takeover ${name} --to ${other}. To continue with what ${reset} has, which drops the later releases, settings and secrets: stellwerk apps start ${name} --to ${reset}`;
}

/** The states that only the recovery of a site from a backup can cause. */
function recoveryLack({ name, standby: own }: PairedApp, told: PairReport | undefined): string | null {
  const { site } = own;
  if (own.recovered && told?.role === 'active' && !told.recovered)
    return `${name} is stopped since its recovery from a backup, and runs in ${site}. To delete it here and become the standby: stellwerk apps remove ${name} --volumes`;
  if (own.recovered) return recoveredText(name, site, told?.role === 'standby');
  const takeOver = `stellwerk sites takeover ${name}`;
  if (told?.recovered) {
    const way =
      own.role === 'standby'
        ? `To continue with the data here: ${takeOver}`
        : `See: stellwerk status ${name} --to ${site}`;
    return `The site ${site} was recovered from a backup, and keeps ${name} stopped. ${way}`;
  }
  if (told === undefined || !areBothStandbys(own, told)) return null;
  return `Both sites are standbys, so ${name} runs nowhere. Start it in the one with the later state: ${takeOver}${told.epoch > own.epoch ? ` --to ${site}` : ''}`;
}

/** The other site has a new role, which it tells only when its hosts know it. */
function isUnannounced(told: SiteReport | null, app: string): boolean {
  return told?.names.includes(app) === true && ownEntry(told.apps, app) === undefined;
}

function pairLack(
  { name, standby: { site, role, ended, cause } }: PairedApp,
  known: Knowledge,
  isHeard: boolean,
): string | null {
  const { told, isCurrent, silence, answers } = known;
  const takeOver = `stellwerk sites takeover ${name}`;
  const purge = `stellwerk apps remove ${name} --volumes`;
  const unsent = `The site ${site} no longer sends ${name}`;
  if (ended && !isCurrent) return `${unsent}, and is not heard. This copy may be the only one.`;
  if (!isCurrent || told === null)
    return role === 'standby' && !answers ? `${silence} If it is lost, run here: ${takeOver}` : silence;
  const refusal = ownEntry(told.refusals, name);
  if (refusal !== undefined || isHeard) return refusal ?? null;
  if (role === 'active' || isUnannounced(told, name)) return `The site ${site} has not confirmed its role yet.`;
  const unpaired = ownEntry(told.unpaired, name);
  if (unpaired === 'absent')
    return `The site ${site} no longer has ${name}, so this copy may be the only one. To run it here: ${takeOver}. To give it up: ${purge}`;
  if (unpaired !== 'continued')
    return `${unsent}, and may lack data that only this copy has. To continue with the copy, remove the app in ${site}, and run here: ${takeOver}`;
  return cause === 'takeover'
    ? `${unsent}. Before you remove the app here, save any diverged data that "stellwerk status" reports.`
    : `${unsent}. To delete this copy: ${purge}`;
}

function releaseLack(app: PairedApp, known: Knowledge, told: SiteReport['apps'][string] | undefined): string | null {
  const own = app.releases.find(({ number }) => number === app.release);
  const theirs = told?.releases.find(({ number }) => number === told.release);
  const isActive = app.standby.role === 'active';
  const failure = ownEntry(isActive ? known.told?.figures : known.figures, app.name)?.failure;
  const why = failure === undefined ? '.' : `: ${failure}.`;
  const wanted = isActive ? own : theirs;
  if (wanted === undefined) return 'No release serves in the active site.';
  if ((own && originOf(own)) !== theirs?.origin) return `r${wanted.number} has not arrived${why}`;
  return hasCredentials(known, app.name) ? null : `The secrets and certificates have not arrived${why}`;
}

function volumeLack(volumes: StandbyView['volumes'], nowMs: number): string | null {
  const texts = volumes.flatMap(({ name, upTo, problem, bytes }) => {
    const why = problem !== null ? `: ${problem}.` : bytes > 0 ? `; ${formatBytes(bytes)} are sent.` : '.';
    if (upTo === null) return `A current copy of the volume "${name}" has not arrived${why}`;
    return nowMs - upTo > behindMs
      ? `The copy of the volume "${name}" is more than ${formatDuration(behindMs)} behind${why}`
      : [];
  });
  return texts[0] ?? null;
}
