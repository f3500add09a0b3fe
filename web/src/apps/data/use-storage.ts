import type { AppView } from '../../../../src/apps/model/api.ts';
import { summaryOf } from '../../../../src/apps/storage/model/summary.ts';
import { usePoll } from '../../cantal/poll.ts';
import { useSession } from '../../session/session.ts';
import type { Storage } from './safety.ts';

const everyMs = 2_000;
/** A backup is made every few hours. */
const backupsEveryMs = 10_000;
/** The hosts search the files of the instances for it. */
const writtenEveryMs = 120_000;

export function useStorage(app: AppView): Storage {
  const seesBackups = useSession().person?.sees === undefined;
  const { value: view, problem } = usePoll('GET /v1/volumes', everyMs, { query: { app: app.name } });
  const polled = usePoll(seesBackups ? 'GET /v1/cluster-backups' : null, backupsEveryMs);
  const written = usePoll('GET /v1/apps/:app/written', writtenEveryMs, {
    params: { app: app.name },
    change: app.release,
  }).value;
  const backups = polled.problem === null ? polled.value : null;
  const volumes = view?.volumes.map((volume) => summaryOf(volume, app, backups)) ?? null;
  return { volumes, silent: view?.silent ?? {}, backups, written, problem };
}
