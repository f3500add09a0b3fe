// The part of `deploy` and `releases promote` that is particular to databases.

import { randomBytes } from 'node:crypto';
import { exits, PartlyDone } from '../../client/exits.ts';
import { observerOf } from '../../client/observer.ts';
import { factsOf, isEntry } from '../databases/engines.ts';
import { otherVersionRefusal } from '../databases/other-versions.ts';
import { allowOption, versionRefusal } from '../databases/versions.ts';
import type { AppView, SecretsView } from '../model/api.ts';
import { filledVolumes } from '../model/filled-volumes.ts';
import type { DatabaseFacts, Release } from '../model/release.ts';
import { changedPasswords } from '../model/secret-release.ts';
import { packRelease } from '../project/image/pack-release.ts';
import { seal, storeSecrets } from './build/release-secrets.ts';
import { keptVolumes } from './cluster/volumes.ts';
import { send, signerOf } from './send/send.ts';
import type { Session } from './session.ts';
import { rollOut } from './start/follow.ts';

export interface Passwords {
  /** The secrets of the app with the new passwords. */
  readonly known: SecretsView;
  /** Call it before the release is sent, so that the next one gets the same passwords. */
  store(): Promise<void>;
}

/** Generates the passwords that are not set. Nobody sees them. */
export function withPasswords(
  session: Session,
  known: SecretsView,
  processes: readonly { readonly database?: DatabaseFacts }[],
): Passwords {
  const names = processes.flatMap(({ database }) => database?.password ?? []);
  const missing = names.filter((name) => !Object.hasOwn(known.secrets, name));
  const added = missing.map((name) => [name, seal(session, known, randomBytes(24).toString('hex'))] as const);
  const entries = added.map(([name, sealed]) => [name, { sealed, at: Date.now(), by: session.cluster.user }]);
  return {
    known: { ...known, secrets: { ...known.secrets, ...Object.fromEntries(entries) } },
    store: () => storeSecrets(session, new Map(added), known),
  };
}

/**
 * Throws unless each database keeps its data, and warns of secrets that hide the URL of one. Call it before the warnings
 * about volumes, which would advise a rename.
 */
export async function requireSameDatabases(
  { app, cluster, options, report }: Session,
  view: AppView | null,
  old: Release | null | undefined,
  release: Release,
): Promise<void> {
  const programs = Object.values({ ...release.processes, ...release.jobs });
  for (const [name, { database }] of Object.entries(release.processes)) {
    const urls = programs.flatMap((each) =>
      Object.entries(('database' in each ? undefined : each.references) ?? {}).flatMap(([variable, secrets]) =>
        secrets.includes(database?.password ?? '') ? variable : [],
      ),
    );
    for (const variable of new Set(
      urls.filter((each) => each !== database?.password && Object.hasOwn(release.secrets, each)),
    ))
      report.warn(
        `The secret ${variable} replaces the URL of ${name}. To use ${name}, run:  stellwerk secrets remove ${app} ${variable}`,
      );
  }
  if (options.allowVersionChange) return;
  if (!view?.release) {
    const hasEntries = Object.values(release.processes).some(({ database }) => isEntry(database));
    const refusal = hasEntries ? otherVersionRefusal(app, release, (await keptVolumes(cluster, app)).volumes) : null;
    if (refusal !== null) throw new Error(`${refusal}\nNothing was sent.`);
    return;
  }
  if (!old && Object.values(release.processes).some((each) => factsOf(each) !== null))
    throw new Error(
      `r${view.release} cannot be read, so the versions of its databases are unknown. Try again, or add ${allowOption}`,
    );
  if (!old) return;
  const refusal = versionRefusal(app, old, release, filledVolumes(view));
  if (refusal !== null) throw new Error(`${refusal}\nNothing was sent.`);
}

/** Call it before a switch. */
export function warnOfEndedRuns({ report }: Session, { runs }: AppView): void {
  if (runs.length > 0) report.warn(`This ends ${runs.map(({ name }) => name).join(', ')}.`);
}

/**
 * `prepare` runs while the databases of the old release still serve, so they need its passwords first. These differ after
 * a rollback. Returns the number of releases that it has added.
 */
export async function alignPasswords(
  session: Session,
  view: AppView | null,
  old: Release | null | undefined,
  release: Release,
): Promise<number> {
  const names = old && release.prepare ? changedPasswords(old, release.secrets) : [];
  if (!old || !view?.release || names.length === 0) return 0;
  const { app, cluster, report } = session;
  const secrets = { ...old.secrets, ...Object.fromEntries(names.map((name) => [name, release.secrets[name] ?? ''])) };
  const packed = packRelease({ ...old, by: cluster.user, note: `secret ${names.join(', ')}`, secrets });
  report.note(`r${view.release} has another ${names.join(' and ')}. Its databases get that of the new release first.`);
  warnOfEndedRuns(session, view);
  await send(session, await signerOf(session), packed, []);
  const action = { action: 'switch', release: packed.id, from: view.release } as const;
  const interrupted = `${app} gets the password, but the new release has not been sent. Repeat the command.`;
  if (
    (await observerOf(cluster).inSteps(interrupted, () =>
      rollOut({ client: cluster, app, action, report, wait: true }),
    )) === exits.fine
  )
    return 1;
  throw new PartlyDone(`${app} is not ready with that password. See:  stellwerk status ${app}`);
}
