// Decides what runs when a kept release is started again: its code and settings, with the present secrets, restrictions
// and databases of the app.
import { isDeepStrictEqual } from 'node:util';
import { withKeptDatabases } from '../../features/databases/own-release.ts';
import { obsoleteReleaseFields } from '../../formats/release.ts';
import type { KeptPlan, KeptWish, SecretsView } from '../model/api.ts';
import { programsOf } from '../model/contents.ts';
import { derivedRelease, type Program, type Release } from '../model/release.ts';
import { removedRestrictions, withRestrictionsOf } from '../model/restrictions.ts';
import { hashOf } from '../model/secret-release.ts';
import type { AppState, KeptRelease } from '../model/state.ts';

export interface KeptFacts {
  readonly app: AppState;
  /** Undefined: this host lacks its file. */
  readonly release: (number: number | undefined) => Release | undefined;
  readonly stored: SecretsView['secrets'];
}

/** Null: the scheduler refuses the request in any case. A text is a refusal. */
export function keptPlan(facts: KeptFacts, wish: KeptWish): KeptPlan | string | null {
  const { app, release: find } = facts;
  const isRollback = wish.action !== 'deploy';
  const to = wish.to ?? usualTarget(facts, wish);
  const [kept, own] = [keptIn(app, to), find(to)];
  // A copy of a distrusted release would have the signature of a host, and so pass as trusted.
  if (kept === undefined || kept.distrusted || own === undefined) return null;
  const plan = { to: kept.number, release: own, changes: [], doubts: [] };
  // This only cancels an update, also one that changes a secret.
  if (isRollback && to === app.release) return plan;

  const serving = find(app.release ?? app.stopped);
  const secrets = { ...presentSecrets(facts, kept, own, serving), ...(wish.withSecrets && own.secrets) };
  const lacking = own.neededSecrets?.filter((name) => !Object.hasOwn(secrets, name)) ?? [];
  if (lacking.length > 0)
    return `r${to} needs the secret ${lacking.join(', ')}, which was removed. Set it:  stellwerk secrets set ${app.name} ${lacking[0]}\nFor the values that r${to} had:  stellwerk rollback ${app.name} r${to} --with-secrets`;
  const withSecrets = { ...own, secrets };
  // Nobody has agreed to remove a restriction that has never served.
  const restricted = serving ? withRestrictionsOf(withSecrets, serving, !kept.served) : withSecrets;
  const isReady = (name: string): boolean =>
    Object.values(app.instances).some(({ process, was_ready }) => process === name && was_ready);
  const keepsDatabases = isRollback && !wish.withData && serving && app.release !== undefined;
  const combined = keepsDatabases ? withKeptDatabases(restricted, serving, isReady) : null;
  const release = combined?.release ?? restricted;
  const doubts = serving ? doubtsOf(app.name, kept.number, own, release, serving) : [];
  const [isOfSecrets, isOfAccess] = [
    !isDeepStrictEqual(secrets, own.secrets),
    !isDeepStrictEqual(restricted.router ?? {}, own.router ?? {}),
  ];
  const changes = [
    ...(combined?.names ?? []),
    ...(isOfSecrets ? ['secrets'] : []),
    ...(isOfAccess ? ['restrictions'] : []),
  ];
  if (changes.length === 0) return { ...plan, doubts };
  if (
    isRollback &&
    serving &&
    isOfSecrets &&
    !isOfAccess &&
    !wish.withData &&
    hasSameCode(own, serving) &&
    isDeepStrictEqual(secrets, serving.secrets)
  )
    return `r${to} differs from r${app.release} only in its secrets, which a rollback keeps. For the former values:  stellwerk rollback ${app.name} r${to} --with-secrets`;
  const note = `r${to} with the present ${changes.join(' and ')}`;
  return { ...plan, release: derivedRelease(release, release.by, note), changes, doubts };
}

function keptIn({ releases }: AppState, number: number | undefined): KeptRelease | undefined {
  return releases.find((each) => each.number === number);
}

/** The scheduler makes the same choice in actions.lua, but cannot skip anything. */
function usualTarget({ app, release }: KeptFacts, { withData }: KeptWish): number | undefined {
  const [update] = app.updates;
  // While a rollback runs, another one is a repetition.
  if (update?.outcome === 'running') return update.careful ? update.from : update.release;
  if (withData)
    return update?.failure && keptIn(app, app.release)?.left?.to === update.release ? app.release : app.previous;
  const serving = release(app.release);
  const chain = new Set([app.previous]);
  for (const number of chain) {
    const [earlier, follows] = [release(number), keptIn(app, number)?.follows];
    if (!earlier || !serving || !hasSameCode(earlier, serving) || !keptIn(app, follows)) return number;
    chain.add(follows);
  }
  return app.previous;
}

const besideCode = ['format', 'secrets', 'by', 'note', 'occasion', ...obsoleteReleaseFields];

/** releases.lua has the same rule. */
function hasSameCode(a: Release, b: Release): boolean {
  const codeOf = (release: Release): object =>
    Object.fromEntries(Object.entries(release).filter(([key]) => !besideCode.includes(key)));
  return isDeepStrictEqual(codeOf(a), codeOf(b));
}

/** A stored secret that is older than both releases, and in neither, was left out by the key `secrets`. */
function presentSecrets(
  { app, stored }: KeptFacts,
  kept: KeptRelease,
  own: Release,
  serving?: Release,
): Release['secrets'] {
  const newestMs = Math.max(kept.at, keptIn(app, app.release)?.at ?? 0);
  const inUse = { ...own.secrets, ...serving?.secrets };
  const applied = Object.entries(stored).filter(([name, { at }]) => Object.hasOwn(inUse, name) || at > newestMs);
  return { ...serving?.secrets, ...Object.fromEntries(applied.map(([name, { sealed }]) => [name, sealed])) };
}

/** By the name of a variable or the path of a file. */
function sealedValuesOf({ sealed = {}, sealedWords = {}, secretFiles = {} }: Program): ReadonlyMap<string, string> {
  const files = Object.entries(secretFiles).flatMap(([path, file]) =>
    file.sealed ? [[path, file.sealed] as const] : [],
  );
  return new Map([...Object.entries({ ...sealed, ...sealedWords }), ...files]);
}

function doubtsOf(app: string, number: number, own: Release, release: Release, serving: Release): readonly string[] {
  const opened = removedRestrictions(own, release);
  const present = programsOf(serving);
  // The values of env files are settings too, and others can be made from them. So they cannot be exchanged one by one.
  const revived = [...programsOf(release)].flatMap(([name, program]) => {
    const now = present.get(name);
    const values = now && sealedValuesOf(now);
    return [...sealedValuesOf(program)].flatMap(([place, value]) =>
      values && hashOf(values.get(place) ?? '') !== hashOf(value) && !Object.hasOwn(release.secrets, place)
        ? place
        : [],
    );
  });
  return [
    ...(opened.length > 0
      ? [`r${number} had ${opened.join(' and ')}, which ${app} no longer has. More visitors will see its pages.`]
      : []),
    ...(revived.length > 0
      ? [
          `r${number} brings back former values of ${[...new Set(revived)].join(', ')} from its env files. To keep the present ones, deploy its commit instead.`,
        ]
      : []),
  ];
}
