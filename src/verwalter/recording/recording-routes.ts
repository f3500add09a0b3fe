import { emptyRecord, isObject, type Json, type JsonObject } from '../../base/json.ts';
import type { Answer } from '../../http/endpoint.ts';
import { route } from '../../http/implement.ts';
import { json, problem, type Reply, type Route } from '../../http/route.ts';
import { diffSchedules } from '../schedule/diff.ts';
import type { Verwalter } from '../verwalter.ts';
import { recordingsContract as contract, type DryRunAnswer, type HeadAnswer, type RoundAnswer } from './contract.ts';
import type { RecordedRound, RoundHead } from './recorded-round.ts';

/** Enough for one page. Clients can get the rest with `from` and `to`. */
const maxListed = 20_000;

/** Routes for recorded rounds, and for trying a scheduler with them. */
export function recordingRoutes(verwalter: Pick<Verwalter, 'timeTravel' | 'scheduleByHash' | 'schedule'>): Route[] {
  const { timeTravel } = verwalter;
  const { recorder } = timeTravel;

  const dataOf = async (hash: string): Promise<JsonObject | null> => {
    const last = verwalter.schedule();
    const held = last?.hash === hash ? last : verwalter.scheduleByHash(hash);
    if (held !== null) return held.data;
    const head = (await recorder.heads()).findLast((each) => each.hash === hash);
    return head === undefined ? null : ((await recorder.read(head.id))?.output ?? null);
  };

  return [
    route(contract, 'GET /v1/recordings', async ({ query: { from = -Infinity, to = Infinity, changed } }) => {
      const heads = (await recorder.heads()).filter(
        (head) => head.timestamp >= from && head.timestamp <= to && (changed !== '1' || head.changed),
      );
      return json({ rounds: heads.slice(-maxListed).map(headJson) });
    }),
    route(contract, 'GET /v1/recordings/:id', ({ params, query }) =>
      readable<RoundAnswer>(async () => {
        const round = await recorder.read(Number(params.id));
        if (round === null) return problem(404, 'no such round is recorded on this host');
        return json({ ...roundJson(round), ...(query.scheduler === '1' ? { scheduler: round.scheduler } : {}) });
      }),
    ),
    route(contract, 'GET /v1/diff', ({ query: { from, to } }) =>
      readable<Answer<'GET /v1/diff'>>(async () => {
        const [before, after] = [await dataOf(from), await dataOf(to)];
        if (before === null || after === null)
          return problem(404, `${before === null ? from : to}: this host neither holds nor has recorded that schedule`);
        return json({ from, to, moves: diffSchedules(before, after) });
      }),
    ),
    route(contract, 'POST /v1/dry_run', ({ body: { scheduler = null, from, to, id, patch = {} }, raw }) =>
      readable<DryRunAnswer>(async () => {
        if (raw.body === undefined) return problem(415, 'a dry run is JSON, sent as application/json');
        if (id !== undefined) return whatIf(id, patch, scheduler);
        const { rounds, failed, changedRounds, moves } = await timeTravel.dryRun(
          scheduler,
          from ?? -Infinity,
          to ?? Infinity,
        );
        return json({ rounds, failed, changed_rounds: changedRounds, moves });
      }),
    ),
    route(contract, 'GET /v1/shadow', () => {
      const shadow = timeTravel.shadow();
      return shadow === null ? problem(404, 'there is no folder scheduler/v1-shadow') : json(shadow);
    }),
  ];

  async function whatIf(
    id: number,
    patch: JsonObject,
    files: RecordedRound['scheduler'],
  ): Promise<Reply<DryRunAnswer>> {
    const answer = await timeTravel.whatIf(id, files, (input) => mergePatch(input, patch) as JsonObject);
    if (answer === null) return problem(404, 'no such round is recorded on this host');
    const { round, result } = answer;
    const { outcome, log, durationMs } = result;
    const failed = outcome.ok ? [] : [{ id, timestamp: round.timestamp, error: outcome.error }];
    return json({
      rounds: 1,
      failed,
      changed_rounds: outcome.ok && outcome.hash !== round.hash ? 1 : 0,
      moves: outcome.ok ? diffSchedules(round.output ?? {}, outcome.data) : [],
      output: outcome.ok ? outcome.data : null,
      hash: outcome.ok ? outcome.hash : null,
      warnings: outcome.ok ? outcome.warnings : [],
      log,
      duration_ms: durationMs,
    });
  }
}

/** Reports a corrupted file as such, not as an internal error. */
async function readable<T>(handle: () => Promise<Reply<T>>): Promise<Reply<T>> {
  try {
    return await handle();
  } catch (error) {
    return problem(500, (error as Error).message);
  }
}

/** RFC 7396. */
export function mergePatch(target: Json | undefined, patch: Json): Json {
  if (!isObject(patch)) return patch;
  const result = emptyRecord<Json>();
  if (isObject(target)) Object.assign(result, target);
  for (const [key, value] of Object.entries(patch)) {
    if (value === null) delete result[key];
    else result[key] = mergePatch(result[key], value);
  }
  return result;
}

function headJson(head: RoundHead): HeadAnswer {
  return {
    id: head.id,
    timestamp: head.timestamp,
    epoch: head.epoch,
    reason: head.reason,
    ok: head.ok,
    hash: head.hash,
    changed: head.changed,
    duration_ms: head.durationMs,
    scheduler_hash: head.schedulerHash,
    ...(head.error === null ? {} : { error: head.error }),
    ...(head.limit && { limit: head.limit }),
  };
}

function roundJson(round: RecordedRound): RoundAnswer {
  return {
    ...headJson(round),
    input: round.input,
    output: round.output,
    answers: round.answers,
    warnings: round.warnings,
    log: round.log,
  };
}
