import { type HttpReply, type HttpRequest, json, type Route } from '../../http/route.ts';
import { helpOf } from '../openmetrics/exposition.ts';
import { type CostLimit, costLimit } from '../query/cost.ts';
import { mostSamplesPerQuery } from '../query/extract.ts';
import type { Cantal } from '../shell.ts';
import { type Data, instant, mostSteps, overRange, type Reading } from './answer.ts';
import { type Catalog, catalogs, type Entry } from './catalog.ts';
import { historyStorage } from './history.ts';
import { type Notes, takeNotes } from './notes.ts';
import type { QueryTimes } from './parse.ts';
import { labelValue, toObject } from './tags.ts';
import { durationOf, numberOf } from './text.ts';
import { Unanswerable } from './vector.ts';

type Parser = typeof import('./parse.ts');
type Answer = (request: HttpRequest, catalog: Catalog, parser: Parser, notes: Notes) => unknown;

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
 * docs/cantal-queries.md, "PromQL", lists the supported part of the language.
 */
export function promqlRoutes(
  cantal: Pick<Cantal, 'moment'>,
  cost: CostLimit = costLimit(),
  nowMs: () => number = Date.now,
): readonly Route[] {
  const catalogOf = catalogs();

  const asked = async (request: HttpRequest, answer: Answer): Promise<HttpReply> => {
    try {
      // Loaded on demand, because the parser's tables are large.
      const parser = await import('./parse.ts');
      const notes = takeNotes();
      const data = answer(request, catalogOf(cantal.moment()), parser, notes);
      return json({
        status: 'success',
        data,
        ...(notes.warnings.size > 0 ? { warnings: [...notes.warnings] } : {}),
        ...(notes.infos.size > 0 ? { infos: [...notes.infos] } : {}),
      });
    } catch (error) {
      if (error instanceof Refused) return failed(error.failure);
      if (error instanceof Unanswerable) return failed({ status: 422, errorType: 'execution', error: error.message });
      throw error;
    }
  };

  /** Runs a query and charges its cost to the client. */
  const evaluated = ({ query, remoteAddress }: HttpRequest, notes: Notes, run: (reading: Reading) => Data): Data => {
    const wait = cost.refusal(remoteAddress);
    if (wait !== null) throw new Refused(`too much data requested: try again in ${wait} s`, 429, 'execution');
    if (query.get('query') === null) throw new Refused('the parameter query is missing');
    const source = cantal.moment();
    const budget = { samples: mostSamplesPerQuery };
    try {
      return run({ storage: historyStorage({ source, catalog: catalogOf(source), budget }), notes });
    } finally {
      cost.charge(remoteAddress, mostSamplesPerQuery - budget.samples);
    }
  };

  const both = (path: string, summary: string, answer: Answer) =>
    (['GET', 'POST'] as const).map(
      (method): Route => ({
        method,
        path,
        access: 'read',
        summary,
        form: method === 'POST',
        handle: (request) => asked(request, answer),
      }),
    );

  return [
    ...both('/api/v1/query', 'PromQL at one time: ?query=EXPR&time=T', (request, _catalog, parser, notes) =>
      evaluated(request, notes, (reading) => {
        const given = request.query.get('time');
        const ms = given === null ? nowMs() : timeOf('time', given);
        return instant(exprOf(request, parser, { startMs: ms, endMs: ms, stepMs: 0 }), reading, ms);
      }),
    ),
    ...both(
      '/api/v1/query_range',
      'PromQL over time: ?query=EXPR&start=T&end=T&step=DURATION',
      (request, _catalog, parser, notes) =>
        evaluated(request, notes, (reading) => {
          const { start, end, step } = rangeOf(request.query);
          const expr = exprOf(request, parser, { startMs: start, endMs: end, stepMs: step });
          return overRange(expr, reading, start, end, step);
        }),
    ),
    ...both('/api/v1/series', 'Series that fulfil ?match[]=SELECTOR', ({ query }, catalog, parser) => {
      if (query.getAll('match[]').length === 0) throw new Refused('the parameter match[] is missing');
      return matching(query, catalog, parser).map(({ tags }) => toObject(tags));
    }),
    ...both('/api/v1/labels', 'Names of labels; ?match[]=SELECTOR narrows', ({ query }, catalog, parser) =>
      sorted(matching(query, catalog, parser).flatMap(({ tags }) => tags.pairs.map(([label]) => label))),
    ),
    {
      method: 'GET',
      path: '/api/v1/label/:name/values',
      access: 'read',
      summary: 'Values of a label; ?match[]=SELECTOR narrows',
      handle: (request) =>
        asked(request, ({ query, params }, catalog, parser) =>
          sorted(
            matching(query, catalog, parser)
              .map(({ tags }) => labelValue(tags, params.name ?? ''))
              .filter((value) => value !== ''),
          ),
        ),
    },
    {
      method: 'GET',
      path: '/api/v1/status/buildinfo',
      access: 'read',
      summary: 'The version of Prometheus whose language is answered, as data sources ask for it',
      handle: () =>
        json({
          status: 'success',
          data: { version: languageVersion, revision: '', branch: '', buildUser: '', buildDate: '', goVersion: '' },
        }),
    },
    {
      method: 'GET',
      path: '/api/v1/metadata',
      access: 'read',
      summary: 'What metrics are: {NAME: [{type, help, unit}]}; ?metric=NAME narrows',
      handle: (request) =>
        asked(request, ({ query }, catalog) => metadataOf(catalog, query.get('metric'), limitOf(query.get('limit')))),
    },
  ];
}

function failed({ status, errorType, error }: Failure): HttpReply {
  return json({ status: 'error', errorType, error }, status);
}

function sorted(values: readonly string[]): readonly string[] {
  return [...new Set(values)].sort();
}

function exprOf({ query }: HttpRequest, { parsePromql }: Parser, times: QueryTimes) {
  const parsed = parsePromql(query.get('query') ?? '', times);
  if (parsed.kind === 'bad') throw new Refused(`query: ${parsed.reason}`);
  return parsed.expr;
}

/** All series, or those that match any of the selectors. */
function matching(query: URLSearchParams, catalog: Catalog, { parseSelector }: Parser): readonly Entry[] {
  const written = query.getAll('match[]');
  if (written.length === 0) return catalog.all;
  const found = new Set<Entry>();
  for (const each of written) {
    const parsed = parseSelector(each);
    if (parsed.kind === 'bad') throw new Refused(`match[]: ${parsed.reason}`);
    if ('selector' in parsed) for (const entry of catalog.find(parsed.selector.matchers)) found.add(entry);
  }
  return [...found];
}

function metadataOf(catalog: Catalog, metric: string | null, limit: number) {
  const made = new Map<string, readonly object[]>();
  for (const { tags, type, original } of catalog.all) {
    const name = labelValue(tags, '__name__');
    if (made.has(name) || (metric !== null && name !== metric)) continue;
    if (made.size >= limit) break;
    made.set(name, [{ type, help: helpOf(original, type), unit: '' }]);
  }
  return Object.fromEntries(made);
}

function limitOf(text: string | null): number {
  const limit = text === null ? Number.NaN : Number(text);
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

function rangeOf(query: URLSearchParams): { readonly start: number; readonly end: number; readonly step: number } {
  const needed = (name: string): string => {
    const text = query.get(name);
    if (text === null) throw new Refused(`the parameter ${name} is missing`);
    return text;
  };
  const start = timeOf('start', needed('start'));
  const end = timeOf('end', needed('end'));
  const step = durationOf(needed('step'));
  if (step === null || !(step >= 1)) throw new Refused('step: a duration as 15s, or seconds, of at least 1 ms');
  if (end < start) throw new Refused('end is before start');
  if ((end - start) / step > mostSteps) throw new Refused(`more than ${mostSteps} steps: take a longer step`);
  return { start, end, step };
}
