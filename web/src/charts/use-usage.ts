import { useLayoutEffect, useState } from 'preact/hooks';
import type { DetailedUsageView } from '../../../src/apps/model/usage.ts';
import { pastEveryMs, pastOf } from '../cantal/past.ts';
import { usePoll } from '../cantal/poll.ts';
import { rangeOf, windowOf } from '../cantal/range.ts';
import type { QueryOf } from '../client/api.ts';
import { dataStart, fittedWindowMs } from './fit.ts';

const maxPoints = 150;
const everyMs = 10_000;

/** The usage of an app in the period of the URL. If only its end has data, it asks again for that part in finer steps. */
export function useUsage(app: string, params: URLSearchParams) {
  const nowMs = Date.now();
  const chosenMs = windowOf(params, { oldest: 0, newest: nowMs });
  const choice = [app, chosenMs, params.get('from')].join();
  const [found, setFound] = useState({ choice, oldest: 0 });
  const oldest = found.choice === choice ? found.oldest : 0;
  const fitted = new URLSearchParams(params);
  fitted.set('window', String(fittedWindowMs(chosenMs, nowMs - oldest) / 60_000));
  const past = pastOf(fitted, nowMs);
  const { value, problem } = usePoll(
    'GET /v1/apps/:app/usage',
    past === null ? everyMs : Math.max(pastEveryMs, past.step / 20),
    {
      params: { app },
      query: usageQuery(fitted, nowMs),
    },
  );
  // Not after a new choice, because `value` is then still the answer to the former one.
  useLayoutEffect(() => {
    if (value !== null) setFound({ choice, oldest: Math.max(oldest, startOf(value)) });
  }, [value]);
  return { value, problem, range: rangeOf(fitted, { oldest, newest: value?.times.at(-1) ?? nowMs }) };
}

function startOf({ times, processes, missing, details }: DetailedUsageView): number {
  // A silent host may have older data.
  if (missing.length > 0 || details?.missing.length) return 0;
  return dataStart(times, [
    ...Object.values(processes).map(({ requestsPerSecond }) => requestsPerSecond),
    ...Object.values(details?.resources ?? {}).map(({ largestBytes }) => largestBytes),
  ]);
}

function usageQuery(params: URLSearchParams, nowMs: number): QueryOf<'GET /v1/apps/:app/usage'> {
  const { from, to } = rangeOf(params, { oldest: 0, newest: nowMs });
  const past = pastOf(params, nowMs, maxPoints);
  const stepSeconds = past === null ? Math.max(4, Math.ceil((to - from) / 1000 / maxPoints)) : past.step / 1000;
  const points = Math.ceil((past?.ms ?? to - from) / 1000 / stepSeconds);
  return {
    seconds: Math.min(points * stepSeconds, 30 * 86_400),
    points,
    until: to === nowMs ? undefined : Math.round(to),
    metric: params.get('metric') ?? '',
  };
}
