import { advice, stellwerk } from '../../../base/advice.ts';
import { kind } from '../model/declaration.ts';

interface OfImage {
  readonly path: string;
}

const seeImage = ({ path }: OfImage) =>
  advice`See all hosts: ${stellwerk('sync', 'status', path)}. To give the image up: ${stellwerk('sync', 'remove', path)}`;

export const imageKinds = {
  'sync-failing': kind({
    severity: 'error',
    afterMs: 10_000,
    page: 'host',
    advice: advice`Check the images on this host: ${stellwerk('sync', 'check')}`,
    manual: 'a [share](sync.md), its keys, the storage of images or the port has a problem',
  }),
  'image-missing': kind<{ readonly app: string }>({
    severity: 'error',
    // A new leader needs a moment to learn which images the other hosts have.
    afterMs: 5_000,
    page: 'app',
    causes: { appFailureRank: 5 },
    advice: ({ app }) =>
      advice`Run ${stellwerk('deploy')} in the project folder of ${app}. It uploads what is missing.`,
    manual: 'no available host has an image of a serving release, as after a [recovery](recovery.md)',
  }),
  'image-key-revoked': kind<{ readonly app: string }>({
    severity: 'warning',
    afterMs: 5_000,
    page: 'app',
    advice: ({ app }) => `Deploy a new release of ${app}. Any change is enough.`,
    manual:
      'in a [large cluster](scale.md#removed-keys), a serving release was signed with a key that has lost its right',
  }),
  'image-refused': kind<OfImage>({
    severity: 'error',
    page: 'host',
    advice: seeImage,
    manual: 'the host does not accept an image',
  }),
  'image-damaged': kind<OfImage>({
    severity: 'error',
    page: 'host',
    advice: ({ path }) =>
      advice`The host fetches it from another one. See all hosts: ${stellwerk('sync', 'status', path)}. If none has it, upload it again: run ${stellwerk('deploy')} with that version of the project, or give it up: ${stellwerk('sync', 'remove', path)}. Also check the disk.`,
    manual: 'a stored image [differs from its index](sync.md#damaged-images), and is not repaired yet',
  }),
  'image-conflict': kind<OfImage>({
    severity: 'error',
    page: 'host',
    advice: seeImage,
    manual: 'hosts have different contents under one name',
  }),
  'image-waits': kind<OfImage & { readonly lacksSpace: boolean }>({
    severity: 'warning',
    // Short waits for a source or a turn are normal.
    afterMs: 60_000,
    except: { applies: ({ lacksSpace }) => lacksSpace, afterMs: 0, manual: 'for disk space' },
    page: 'host',
    advice: seeImage,
    manual: 'an image waits for disk space or anything else',
  }),
};
