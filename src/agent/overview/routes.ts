import type { JsonObject } from '../../base/json.ts';
import type { Remote } from '../../cantal/remote/remote.ts';
import { route } from '../../http/implement.ts';
import { json, problem, type Route } from '../../http/route.ts';
import { readPlots } from '../../verwalter/schedule/plots.ts';
import type { Overview } from './api.ts';
import { overviewContract as contract } from './contract.ts';
import { gridMs } from './grid.ts';
import { assemblePlots, longestPlotMs, longestSteppedMs, plotRules } from './plots.ts';

export interface AgentRoutesOptions {
  readonly overview: () => Promise<Overview>;
  /** Data of the newest schedule, or null if there is none. */
  readonly scheduleData: () => JsonObject | null;
  readonly remote: Remote;
  readonly nowMs: () => number;
}

/** Hosts that have not answered by then are missing in the sums. */
const plotDeadlineMs = 2_000;
const maxSteps = 2_000;

export function agentRoutes({ overview, scheduleData, remote, nowMs }: AgentRoutesOptions): readonly Route[] {
  return [
    route(contract, 'GET /v1/overview', async ({ query }) => {
      const whole = await overview();
      const { schedule } = whole;
      return json(query.brief && schedule ? { ...whole, schedule: { ...schedule, data: null } } : whole);
    }),
    route(contract, 'GET /v1/problems', async () => {
      const { now, problems } = await overview();
      return json({ now, problems });
    }),
    route(contract, 'GET /v1/plots', async ({ query }) => {
      const now = nowMs();
      const { since = now - longestPlotMs, step } = query;
      const from = Math.min(Math.max(since, now - (step === undefined ? longestPlotMs : longestSteppedMs)), now);
      const shortest = Math.max(gridMs, Math.ceil((now - from) / maxSteps));
      if (step !== undefined && (step < shortest || step > longestSteppedMs / 2))
        return problem(400, `step is a whole number of milliseconds from ${shortest} to 15 days`);
      const plots = readPlots(scheduleData()?.plots);
      const { byHost } = await remote.queryByHost(plotRules(plots, Math.ceil(now - from), step), plotDeadlineMs);
      return json(assemblePlots(plots, byHost, from, now, step));
    }),
  ];
}
