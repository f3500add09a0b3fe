// What depends on the signature of a key.
import { imagePath, releasePath } from '../../apps/model/missing-images.ts';
import type { AppState } from '../../apps/model/state.ts';
import { groupBy } from '../../base/group-by.ts';
import { fingerprintOf } from '../../ssh/public-key.ts';
import type { Ticket } from '../../sync/trust/ticket.ts';
import type { SignedView } from './people-api.ts';

/** An uploader can give a ticket a time that is this much too early. */
const backdatingMs = 3_600_000;

/** An image does not count if another key has signed the same content, or if these keys did so before `since`. */
export function signedBy(
  keys: readonly string[],
  since: number,
  tickets: readonly Ticket[],
  apps: readonly AppState[],
): SignedView {
  const isSuspect = ({ key, time }: Ticket): boolean =>
    time >= since - backdatingMs && keys.includes(fingerprintOf(key));
  const uploads = tickets.filter(({ mode }) => mode !== 'remove');
  const images = [...groupBy(uploads, ({ path }) => path)]
    .filter(([, all]) => all.some((each) => all.filter(({ id }) => id === each.id).every(isSuspect)))
    .map(([path]) => path);
  const releases = apps.flatMap(({ name: app, release, releases }) =>
    releases
      .filter(({ id, images: ids, distrusted }) => {
        const paths = [releasePath(app, id), ...ids.split(' ').map((image) => imagePath(app, image))];
        return !distrusted && paths.some((path) => images.includes(path));
      })
      .map(({ number, at }) => ({ app, number, at, isServing: number === release })),
  );
  return { keys, releases, images };
}
