// Answers the requests of a standby for the releases, images and credentials of the apps that run here.
import { promisify } from 'node:util';
import { inflate } from 'node:zlib';
import { imagePath } from '../../../apps/model/missing-images.ts';
import type { Release } from '../../../apps/model/release.ts';
import type { AppState } from '../../../apps/model/state.ts';
import type { Json } from '../../../base/json.ts';
import type { Handlers } from '../../../sync/channel.ts';
import { scanOfIndex } from '../../../sync/push/index-scan.ts';
import type { Scan } from '../../../sync/push/scan.ts';
import { Sender } from '../../../sync/push/sender.ts';
import { type CredentialSources, ownCredentials } from './credentials.ts';
import type { SiteProtocol } from './messages.ts';
import { originOf } from './report.ts';
import { AppSeals } from './seals.ts';

export interface SupplySources extends CredentialSources {
  readonly release: (app: AppState, number: number) => Release | undefined;
  /** Of any host. `piece` is null for the deflated index. */
  readonly imagePart: (path: string, piece: number | null) => Promise<Buffer>;
}

/** An index can have tens of megabytes. */
const keepMs = 60_000;

/** `activeApp` throws unless the app runs here and has its standby in the site that asks. */
export function supplyHandlers(
  sources: SupplySources,
  activeApp: (name: string) => AppState,
): Omit<Handlers<SiteProtocol>, 'exchange' | 'volume'> {
  const opened = new Map<
    string,
    { readonly timer: NodeJS.Timeout; readonly image: Promise<{ scan: Scan; sender: Sender }> }
  >();

  function imageOf({ app, image: id }: SiteProtocol['image'][0]) {
    activeApp(app);
    const path = imagePath(app, id);
    const known = opened.get(path);
    known?.timer.refresh();
    if (known !== undefined) return known.image;
    const image = sources.imagePart(path, null).then(async (deflated) => {
      const scan = scanOfIndex(`the image ${id} of ${app}`, await promisify(inflate)(deflated), (piece) =>
        sources.imagePart(path, piece),
      );
      return { scan, sender: new Sender(scan) };
    });
    image.catch(() => opened.delete(path));
    opened.set(path, { image, timer: setTimeout(() => opened.delete(path), keepMs).unref() });
    return image;
  }

  return {
    release({ app: name, origin }) {
      const app = activeApp(name);
      const kept = app.releases.find((each) => originOf(each) === origin);
      const release = kept && sources.release(app, kept.number);
      if (release === undefined) throw new Error('the leader of the active site does not have the release');
      return { release: new AppSeals(sources.secretsKeyFile, name).openAll(release as unknown as Json) };
    },
    credentials: ({ app }) => ownCredentials(sources, activeApp(app).name),
    async image(request) {
      const { id, bytes, indexBytes } = (await imageOf(request)).scan;
      return { id, bytes, indexBytes };
    },
    async index(request, sent) {
      const { scan, sender } = await imageOf(request);
      return sender.handlers.index({ path: '', id: scan.id }, sent);
    },
    piece: async (request, sent) => (await imageOf(request)).sender.handlers.piece(request.request, sent),
  };
}
