import { route } from '../../http/implement.ts';
import { type JsonReply, json, type Refusal, type Reply, type Route } from '../../http/route.ts';
import { type Budget, type CostLimit, costLimit } from '../query/cost.ts';
import { maxSamplesPerQuery } from '../query/extract.ts';
import type { Cantal } from '../shell.ts';
import { type Data, instant, maxSteps, overRange, type Reading } from './answer.ts';
import type { Expr } from './ast.ts';
import { catalogs } from './catalog.ts';
import { promqlContract as contract, type Success } from './contract.ts';
import { prepare, samplesOf } from './evaluate.ts';
import { historyStorage } from './history.ts';
import { itemsOf, type Listing, type Lists, listOf } from './listing.ts';
import { type Notes, takeNotes } from './notes.ts';
import type { QueryTimes } from './parse.ts';
import type { Storage } from './storage.ts';
import { durationOf, numberOf } from './text.ts';
import { Unanswerable } from './vector.ts';

type Parser = typeof import('./parse.ts');

interface Work {
  readonly client: string;
  readonly parser: Parser;
  readonly notes: Notes;
  readonly budget: Budget;
}

interface Failure {
  readonly status: number;
  /** Prometheus, HTTP API, "Format overview". */
  readonly errorType: 'bad_data' | 'execution';
  readonly error: string;
}

/** Grafana offers functions and uses paths according to this version. */
const languageVersion = '3.0.0';

/** Thrown and caught within this file; becomes the reply. */
class Refused extends Error {
  readonly failure: Failure;

  constructor(error: string, status = 400, errorType: Failure['errorType'] = 'bad_data') {
    super(error);
    this.failure = { status, errorType, error };
  }
}

/**
 * The part of Prometheus' HTTP API that data sources use, so that Grafana and promtool can query an agent.
 * docs/reference/cantal-queries.md, "PromQL", lists the supported part of the language.
 */
export function promqlRoutes(
  cantal: Pick<Cantal, 'moment'>,
  cost: CostLimit = costLimit(),
  nowMs: () => number = Date.now,
): readonly Route[] {
  const catalogOf = catalogs();
  return apiRoutes({
    prefix: '',
    cost,
    nowMs,
    items: (listing) => itemsOf(listing, catalogOf(cantal.moment()).find),
    storage(_plan, budget) {
      const source = cantal.moment();
      return historyStorage({ source, catalog: catalogOf(source), budget });
    },
  });
}

/** The API over the series of one host or of all. What is taken from a budget is charged to the client. */
export interface Api {
  readonly prefix: '' | '/v1/cluster';
  readonly cost: CostLimit;
  readonly nowMs: () => number;
  items(listing: Listing, budget: Budget, notes: Notes): readonly unknown[] | Promise<readonly unknown[]>;
  /** `plan` makes the selections of the query on the storage that it gets. */
  storage(plan: (storage: Storage) => void, budget: Budget, notes: Notes): Storage | Promise<Storage>;
}

export function apiRoutes(api: Api): readonly Route[] {
  const { prefix, cost, nowMs } = api;

  const asked = async <T>(client: string, answer: (work: Work) => Promise<T>): Promise<Reply<Success<T>>> => {
    const budget = { samples: maxSamplesPerQuery };
    try {
      // Loaded on demand, because the parser's tables are large.
      const parser = await import('./parse.ts');
      const notes = takeNotes();
      const data = await answer({ client, parser, notes, budget });
      return json<Success<T>>({
        status: 'success',
        data,
        ...(notes.warnings.size > 0 ? { warnings: [...notes.warnings] } : {}),
        ...(notes.infos.size > 0 ? { infos: [...notes.infos] } : {}),
      });
    } catch (error) {
      if (error instanceof Refused) return failed(error.failure);
      if (error instanceof Unanswerable) return failed({ status: 422, errorType: 'execution', error: error.message });
      throw error;
    } finally {
      cost.charge(client, maxSamplesPerQuery - budget.samples);
    }
  };

  const admit = (client: string): void => {
    const wait = cost.refusal(client);
    if (wait !== null) throw new Refused(`too much data requested: try again in ${wait} s`, 429, 'execution');
  };

  const evaluated = async (
    text: string | undefined,
    { client, parser, notes, budget }: Work,
    timesOf: () => QueryTimes,
    run: (expr: Expr, reading: Reading, times: QueryTimes) => Data,
  ): Promise<Data> => {
    admit(client);
    const query = needed('query', text);
    const times = timesOf();
    const expr = exprOf(query, parser, times);
    const plan = (storage: Storage): void => {
      if (expr.kind === 'range' || expr.kind === 'subquery') samplesOf(expr, storage, takeNotes(), times.startMs);
      else if (expr.kind !== 'string') prepare(expr, storage, takeNotes(), times.startMs, times.endMs);
    };
    const storage = api.storage(plan, budget, notes);
    // The data of this host must be read before the next turn of the event loop.
    return run(expr, { storage: storage instanceof Promise ? await storage : storage, notes }, times);
  };

  const listed = async <L extends Listing>(
    { client, notes, budget }: Work,
    listing: L,
    limit = Number.POSITIVE_INFINITY,
  ): Promise<Lists[L['kind']]> => {
    if (prefix !== '') admit(client);
    return listOf<L['kind']>(listing.kind, await api.items(listing, budget, notes), limit);
  };

  const both = <Path extends string>(path: Path) => [`GET ${prefix}${path}`, `POST ${prefix}${path}`] as const;

  return [
    ...both('/api/v1/query').map((name) =>
      route(contract, name, ({ query: { query, time }, remoteAddress }) => {
        const timesOf = (): QueryTimes => {
          const ms = time === undefined ? nowMs() : timeOf('time', time);
          return { startMs: ms, endMs: ms, stepMs: 0 };
        };
        return asked(remoteAddress, (work) =>
          evaluated(query, work, timesOf, (expr, reading, { endMs }) => instant(expr, reading, endMs)),
        );
      }),
    ),
    ...both('/api/v1/query_range').map((name) =>
      route(contract, name, ({ query, remoteAddress }) =>
        asked(remoteAddress, (work) =>
          evaluated(
            query.query,
            work,
            () => rangeOf(query),
            (expr, reading, { startMs, endMs, stepMs }) => overRange(expr, reading, startMs, endMs, stepMs),
          ),
        ),
      ),
    ),
    ...both('/api/v1/series').map((name) =>
      route(contract, name, ({ query: { 'match[]': matches }, remoteAddress }) =>
        asked(remoteAddress, (work) => {
          needed('match[]', matches[0]);
          return listed(work, { kind: 'series', selectors: selectorsOf(matches, work.parser) });
        }),
      ),
    ),
    ...both('/api/v1/labels').map((name) =>
      route(contract, name, ({ query, remoteAddress }) =>
        asked(remoteAddress, (work) =>
          listed(work, { kind: 'labels', selectors: selectorsOf(query['match[]'], work.parser) }),
        ),
      ),
    ),
    route(contract, `GET ${prefix}/api/v1/label/:name/values`, ({ params, query, remoteAddress }) =>
      asked(remoteAddress, (work) =>
        listed(work, { kind: 'values', label: params.name, selectors: selectorsOf(query['match[]'], work.parser) }),
      ),
    ),
    route(contract, `GET ${prefix}/api/v1/status/buildinfo`, () =>
      json({
        status: 'success' as const,
        data: { version: languageVersion, revision: '', branch: '', buildUser: '', buildDate: '', goVersion: '' },
      }),
    ),
    route(contract, `GET ${prefix}/api/v1/metadata`, ({ query: { metric: value, limit }, remoteAddress }) => {
      const selectors = value === undefined ? [] : [[{ label: '__name__', op: '=', value } as const]];
      return asked(remoteAddress, (work) => listed(work, { kind: 'metadata', selectors }, limitOf(limit)));
    }),
  ];
}

function needed(name: string, text: string | undefined): string {
  if (text === undefined) throw new Refused(`the parameter ${name} is missing`);
  return text;
}

function failed({ status, errorType, error }: Failure): JsonReply<Refusal> {
  return json({ status: 'error', errorType, error }, status);
}

function exprOf(query: string, { parsePromql }: Parser, times: QueryTimes) {
  const parsed = parsePromql(query, times);
  if (parsed.kind === 'bad') throw new Refused(`query: ${parsed.reason}`);
  return parsed.expr;
}

function selectorsOf(texts: readonly string[], { parseSelector }: Parser): Listing['selectors'] {
  return texts.flatMap((each) => {
    const parsed = parseSelector(each);
    if (parsed.kind === 'bad') throw new Refused(`match[]: ${parsed.reason}`);
    return 'selector' in parsed ? [parsed.selector.matchers] : [];
  });
}

function limitOf(text: string | undefined): number {
  const limit = Number(text);
  return limit > 0 ? limit : Number.POSITIVE_INFINITY;
}

/** Converts seconds since the epoch, or an RFC 3339 time, to milliseconds. */
function timeOf(name: string, text: string): number {
  const seconds = numberOf(text);
  const ms = seconds === null ? (/^\d{4}-\d\d-\d\dT/.test(text) ? Date.parse(text) : Number.NaN) : seconds * 1000;
  if (!Number.isFinite(ms))
    throw new Refused(`${name}: ${JSON.stringify(text)} is no time: seconds since 1970, or RFC 3339`);
  return Math.round(ms);
}

function rangeOf(query: { readonly [Name in 'start' | 'end' | 'step']?: string | undefined }): QueryTimes {
  const start = timeOf('start', needed('start', query.start));
  const end = timeOf('end', needed('end', query.end));
  const step = durationOf(needed('step', query.step));
  if (step === null || !(step >= 1)) throw new Refused('step: a duration as 15s, or seconds, of at least 1 ms');
  if (end < start) throw new Refused('end is before start');
  if ((end - start) / step > maxSteps) throw new Refused(`more than ${maxSteps} steps: take a longer step`);
  return { startMs: start, endMs: end, stepMs: step };
}
