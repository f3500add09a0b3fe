// What this site tells the other one about their pairs, and which of its apps it accepts.

import type { PairedVolume, PairReport, StandbyState, ToldSettings, Unpaired } from '../../../apps/model/standby.ts';
import type { PartnerLimits } from '../../../apps/model/standby-view.ts';
import { type AppState, type AppsState, appsOf, identityOf, type KeptRelease } from '../../../apps/model/state.ts';
import { ownEntry } from '../../../base/own-entry.ts';
import { formatBytes } from '../../../base/quantities.ts';
import { namePattern, type SiteReport, toldText } from './messages.ts';
import { acceptsApp } from './partners.ts';

export type PairedApp = AppState & { readonly standby: StandbyState };

/** Without `site`, those of all sites. */
export function pairsOf(state: AppsState | null, site?: string): readonly PairedApp[] {
  return appsOf(state).filter(
    (app): app is PairedApp => app.standby !== undefined && (site ?? app.standby.site) === app.standby.site,
  );
}

export function originOf({ origin, id }: KeptRelease): string {
  return origin ?? id;
}

export function isServing({ halt, starting, processes, instances }: AppState): boolean {
  const readyOf = (name: string): number =>
    Object.values(instances).filter(
      ({ process, kind, ready, leaving }) => process === name && !kind && ready && !leaving,
    ).length;
  return !halt && !starting && Object.entries(processes).every(([name, { wanted }]) => readyOf(name) >= wanted);
}

/** Replaces control characters in all its texts. */
function printable<T>(value: T): T {
  return JSON.parse(JSON.stringify(value), (_, each) => (typeof each === 'string' ? toldText(each) : each));
}

function settingsOf(app: AppState): ToldSettings {
  const { scaled, jobs, paused, lock, history, renamed, dropped, hostname_stems: stems } = app;
  const suspended = Object.entries(jobs).flatMap(([name, job]) => (job.suspended ? [[name, job.suspended]] : []));
  return {
    ...{ scaled, suspended: Object.fromEntries(suspended) },
    ...{ ...(paused && { paused }), ...(lock && { lock }), ...(history && { history }), ...(stems && { stems }) },
    ...{
      ...(renamed && { renamed }),
      ...(dropped && {
        dropped: Object.fromEntries(Object.entries(dropped).filter(([name]) => namePattern.test(name))),
      }),
    },
  };
}

function pairReport(app: PairedApp, secrets: number): PairReport {
  const { pair, role, epoch, handed, bases, obstacle, recovered, reset, ahead, volumes } = app.standby;
  const { resumed = 0, settled = 0 } = app.standby;
  const held = Object.keys(app.volumes).flatMap((name) => {
    const identity = identityOf(app, name);
    if (identity === undefined) return [];
    const { id, generation, gap } = identity;
    return [[name, { id, generation, gap: gap && { ...gap, until: gap.at } }]];
  });
  const served = app.releases.filter(({ served, number }) => served || number === app.release);
  return printable({
    ...{
      pair,
      role,
      epoch,
      bases,
      ...(handed && { handed }),
      ...(obstacle && { obstacle }),
      ...(recovered && { recovered }),
      ...(reset && { reset }),
      ...(ahead && { ahead }),
      ...(role === 'active' && { progress: { resumed, settled, secrets, revision: app.revision } }),
    },
    volumes: role === 'active' ? Object.fromEntries(held) : volumes,
    releases: served.map((each) => {
      const { number, by, at, follows } = each;
      return { origin: originOf(each), number, by, at, ...(follows !== undefined && { follows }) };
    }),
    ...(app.release !== undefined && { release: app.release }),
    ...(app.previous !== undefined && { previous: app.previous }),
    distrusted: Object.fromEntries(
      app.releases.toReversed().flatMap((each) => (each.distrusted ? [[originOf(each), each.number]] : [])),
    ),
    settings: settingsOf(app),
  });
}

export interface Viewpoint {
  readonly state: AppsState;
  readonly here: string;
  readonly site: string;
  readonly limits: PartnerLimits;
  /** The roles of the schedule, also those of other schedulers. */
  readonly roles: readonly string[];
  /** The last report of the other site. */
  readonly told: SiteReport | null;
  /** The state is that of a backup, and `backups recover` has not marked all its pairs yet. */
  readonly isRecovering?: boolean;
  /** It rises with each change of a stored secret of the app. */
  readonly secretsVersion?: (app: string) => number;
}

export function ownReport(viewpoint: Viewpoint): Omit<SiteReport, 'figures' | 'routers'> {
  const { state, site, limits, told, isRecovering, secretsVersion } = viewpoint;
  const isTold = ({ standby: { mark, role, recovered } }: PairedApp): boolean =>
    !mark && !(isRecovering && role === 'active' && !recovered);
  const pairs = pairsOf(state, site);
  const names = pairs.map(({ name }) => name);
  const ended = Object.values(state.apps).flatMap(({ name, ended_pairs: all, standby }) => {
    const pair = ownEntry(all, site);
    // As for a pair, the epoch in a backup proves nothing.
    return pair === undefined || isRecovering || standby?.recovered ? [] : [[name, pair]];
  });
  const asked = [...(told?.names ?? []), ...Object.keys(told?.ended ?? {})].filter(
    (name) => !names.includes(name) && acceptsApp(limits, name),
  );
  return {
    apps: Object.fromEntries(
      pairs.flatMap((app) => (isTold(app) ? [[app.name, pairReport(app, secretsVersion?.(app.name) ?? 0)]] : [])),
    ),
    names,
    ended: Object.fromEntries(ended),
    unpaired: Object.fromEntries(asked.map((name) => [name, unpairedOf(viewpoint, name)])),
    refusals: refusalsOf(viewpoint),
    mbit: limits.mbit,
  };
}

function isPresent(state: AppsState, name: string): boolean {
  const app = ownEntry(state.apps, name);
  return app !== undefined && !app.removed;
}

function unpairedOf({ state, told }: Viewpoint, name: string): Unpaired {
  const [app, theirs] = [ownEntry(state.apps, name), ownEntry(told?.apps, name)];
  if (app === undefined || app.removed) return 'absent';
  const isContinued = ({ id, gap }: PairedVolume): boolean =>
    Object.values(app.identities).some((own) => own.id === id && !own.lost && !own.away && own.gap?.at === gap?.at);
  return theirs !== undefined && Object.values(theirs.volumes).every(isContinued) ? 'continued' : 'other';
}

/** By app: why this site takes no part in its pair. */
export function refusalsOf(viewpoint: Viewpoint): Readonly<Record<string, string>> {
  const { state, here, site, limits, told } = viewpoint;
  const own = pairsOf(state, site).map(({ name }) => name);
  const offered = Object.entries(told?.apps ?? {}).flatMap(([name, { role }]) => (role === 'active' ? name : []));
  const refusals = new Map<string, string>();
  let taken = 0;
  // A new app must not displace one that already has its standby.
  for (const name of new Set([...own, ...offered.sort()])) {
    const isOffered = offered.includes(name);
    const bytes = isOffered ? (told?.figures[name]?.bytes ?? 0) : 0;
    const isLarge = isOffered && taken + bytes > (limits.spaceBytes ?? Number.POSITIVE_INFINITY);
    const refusal =
      (acceptsApp(limits, name)
        ? null
        : `The site ${here} does not accept ${name}. To change that, run there: stellwerk sites accept ${site} --apps ${[...(limits.apps ?? []), name].join(',')}`) ??
      (isOffered ? conflictOf(viewpoint, name) : null) ??
      (isLarge
        ? `${name} needs ${formatBytes(bytes)}, but ${here} has only ${formatBytes((limits.spaceBytes ?? 0) - taken)} left for ${site}. To change that, run there: stellwerk sites accept ${site} --space SIZE`
        : null);
    if (refusal === null) taken += bytes;
    else refusals.set(name, toldText(refusal, 2000));
  }
  return Object.fromEntries(refusals);
}

function conflictOf({ state, here, site, roles, told }: Viewpoint, name: string): string | null {
  const [app, offer] = [ownEntry(state.apps, name), told?.apps[name]];
  const { standby } = app ?? {};
  if (standby?.site === site && standby.pair === offer?.pair) return null;
  const purge = `stellwerk apps remove ${name} --volumes`;
  if (standby?.site === site && standby.role === 'standby' && !standby.handed) {
    // A site that was installed anew must not replace the only copy with its empty volumes.
    const ids = Object.values(offer?.volumes ?? {}).map(({ id }) => id);
    return Object.values(standby.volumes).every(({ id }) => ids.includes(id))
      ? null
      : `${here} has the data of an earlier ${name}. To continue with it, remove the app in ${site}, and run in ${here}: stellwerk sites takeover ${name}. To delete it, run there: ${purge}`;
  }
  if (isPresent(state, name)) return `${here} has another app called ${name}.`;
  if (Object.keys(app?.volumes ?? {}).length > 0)
    return `${here} has the volumes of a removed app called ${name}. To delete them, run there: ${purge}`;
  return roles.includes(name) ? `The scheduler of ${here} uses the name ${name}.` : null;
}
