import { usePoll } from '../cantal/poll.ts';
import { checkPattern } from './health-checks.ts';

const everyMs = 60_000;

/** The pattern for the health checks of the serving release. Null: it is no app. Undefined: not known yet. */
export function useCheckPattern(app: string | null): string | null | undefined {
  const view = usePoll('GET /v1/apps', everyMs, app === null ? null : { query: { only: app } });
  const number = view.value?.apps.find(({ name }) => name === app)?.release;
  const release = usePoll(
    'GET /v1/apps/:app/releases/:number',
    everyMs,
    app && number ? { params: { app, number } } : null,
  );
  if (app === null) return null;
  const last = number ? release : view;
  if (last.value === null && last.problem === null) return undefined;
  return checkPattern(Object.values(release.value?.processes ?? {}).map(({ check }) => check));
}
