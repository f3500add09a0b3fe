import type { WrittenData } from '../../../../src/apps/storage/model/written.ts';
import { writtenText } from '../../../../src/apps/storage/model/written-text.ts';
import { get } from '../../actions/requests.ts';

/** The data outside of volumes that an action discards. `fate` is a sentence. An unknown loss must not block a repair. */
export async function writtenLosses(
  app: string,
  fate: string,
  isLost: (written: WrittenData) => boolean = () => true,
): Promise<readonly string[]> {
  const view = await get('GET /v1/apps/:app/written', { params: { app } }).catch(() => null);
  if (view === null) return ['Files outside of volumes may be lost. The agent could not list them.'];
  return [
    ...view.instances.filter(isLost).map((each) => `${writtenText(each)}. ${fate}`),
    ...Object.entries(view.silent).map(
      ([host, reason]) => `Files outside of volumes may be lost on ${host}, which has not listed them: ${reason}.`,
    ),
  ];
}

/** Instances that keep their files pass them on to their successors. */
export function secretLosses(app: string): Promise<readonly string[]> {
  return writtenLosses(app, 'It is lost if that process gets the secret.', ({ isKept }) => !isKept);
}

/** Only the scheduler knows which processes a release replaces. */
export function releaseLosses(app: string): Promise<readonly string[]> {
  return writtenLosses(app, 'It is lost if the release changes that process.');
}
