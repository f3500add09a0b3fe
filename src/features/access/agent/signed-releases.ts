// What depends on the signature of a key.
import { imagePath, releasePath } from '../../../apps/model/missing-images.ts';
import { isMadeInBrowser } from '../../../apps/model/secret-release.ts';
import type { AppState, KeptRelease } from '../../../apps/model/state.ts';
import { groupBy } from '../../../base/group-by.ts';
import { fingerprintOf } from '../../../ssh/public-key.ts';
import type { Ticket } from '../../../sync/trust/ticket.ts';
import type { SignedView } from '../people-api.ts';

/** An uploader can give a ticket a time that is this much too early. */
const backdatingMs = 3_600_000;

/** A host signs the release for a secret from the browser, or for a rollback. */
function isCopy(release: KeptRelease): boolean {
  return isMadeInBrowser(release) || release.sources !== undefined;
}

/**
 * An image does not count if another key has signed the same content, or if it is from before `since`. `hostKeys` are the
 * fingerprints of deploy.key.
 */
export function signedBy(
  keys: readonly string[],
  since: number,
  tickets: readonly Ticket[],
  apps: readonly AppState[],
  person?: string,
  hostKeys: readonly string[] = [],
): SignedView {
  const pathsOf = (app: string, { id, images, sources }: KeptRelease): readonly string[] => [
    ...[id, ...(sources?.split(' ') ?? [])].map((each) => releasePath(app, each)),
    ...images.split(' ').map((image) => imagePath(app, image)),
  ];
  const ofHosts = new Set(tickets.flatMap(({ key, path }) => (hostKeys.includes(fingerprintOf(key)) ? path : [])));
  // A host signs what the builder makes, so only the name in the release tells who has sent the source.
  const built = apps.flatMap(({ name, releases }) => {
    const isBuilt = (each: KeptRelease): boolean =>
      each.by === person && each.at >= since && ofHosts.has(releasePath(name, each.id)) && !isCopy(each);
    return releases.filter(isBuilt).flatMap((own) => {
      const before = releases.filter((each) => each.number < own.number && !isBuilt(each));
      return pathsOf(name, own).filter((path) => !before.some((each) => pathsOf(name, each).includes(path)));
    });
  });
  const isSuspect = ({ key, time, path }: Ticket): boolean =>
    (time >= since - backdatingMs && keys.includes(fingerprintOf(key))) ||
    (built.includes(path) && hostKeys.includes(fingerprintOf(key)));
  // Each deployment signs its unchanged images again, and only the newest ticket of a key remains.
  const earlier = apps.flatMap(({ name, releases }) =>
    releases.flatMap((release) => (release.at < since ? pathsOf(name, release) : [])),
  );
  const uploads = tickets.filter(({ mode, path }) => mode !== 'remove' && !earlier.includes(path));
  const signed = [...groupBy(uploads, ({ path }) => path)]
    .filter(([, all]) => all.some((each) => all.filter(({ id }) => id === each.id).every(isSuspect)))
    .map(([path]) => path);
  // It may be a copy of a release that the stolen key has signed.
  const isOwn = (each: KeptRelease): boolean => isCopy(each) && each.by === person && each.at >= since;
  const copies = apps.flatMap(({ name, releases }) => releases.filter(isOwn).map(({ id }) => releasePath(name, id)));
  const images = [...new Set([...signed, ...copies])];
  const releases = apps.flatMap(({ name: app, release, releases }) =>
    releases
      .filter((each) => !each.distrusted && pathsOf(app, each).some((path) => images.includes(path)))
      .map(({ number, at }) => ({ app, number, at, isServing: number === release })),
  );
  return { keys, releases, images };
}
