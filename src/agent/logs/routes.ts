import { type LogAnswer, maxLines } from '../../apps/model/logs.ts';
import { appOfSandbox, sandboxOf } from '../../apps/model/names.ts';
import { outputRefusal } from '../../http/access/rights.ts';
import { json, problem, type Route, type Stream } from '../../http/route.ts';
import { forOwnApp } from '../containers/find.ts';
import { type ClusterLogs, type LogQuestion, peerLogsPath } from './cluster-logs.ts';
import { type LogName, parseLogName } from './name.ts';
import type { OwnLogs, OwnQuestion } from './own-logs.ts';
import { patternProblem } from './pattern.ts';
import { type LogSearch, peerSearchPath } from './search/cluster-search.ts';
import type { Search } from './search/scan.ts';

const usualLines = 100;

/**
 * The log files on disk are readable for root only, because programs may print secrets. Every local user and every
 * container in the host's network can reach the agent on loopback, so reading them needs a token there as well.
 */
const access = 'act';

export function containerLogRoutes(logs: ClusterLogs, own: OwnLogs, search: LogSearch): readonly Route[] {
  return [
    {
      method: 'GET',
      path: '/v1/logs/*name',
      access,
      isOutput: true,
      summary: `output of the containers SANDBOX[/PROCESS[.N]] of all hosts: the last ?lines=${usualLines}, since ?since=MS, of ?host=HOST; for app@APP also ?release=N and ?requests=1; ?grep=PATTERN&fixed&ignore-case and ?until=MS search all files`,
      ...forOwnApp(async ({ params, query }) => {
        if (query.has('follow')) return problem(400, 'to follow a log, open the WebSocket /v1/logs?name=NAME');
        const question = questionOf(params.name ?? '', query);
        if ('error' in question) return problem(400, question.error);
        const isSearch = query.has('grep') || query.has('until');
        const selection = selectionOf(query);
        if ('error' in selection) return problem(400, selection.error);
        const answer = await (isSearch ? search.all({ ...question, ...selection }) : logs.last(question));
        return 'error' in answer ? problem(answer.isUnanswered ? 504 : 404, answer.error) : json(answer);
      }, outputRefusal),
    },
    {
      method: 'POST',
      path: peerLogsPath,
      // Only reads. The signature is checked below, so that such requests do not count as changes.
      access: 'read',
      summary: 'output of this host’s containers, for other agents',
      async handle({ principal, body }) {
        if (principal !== 'cluster') return problem(403, 'for agents with the cluster key: others use /v1/logs/NAME');
        const question = ownQuestion(body);
        return question === null ? problem(400, 'invalid request') : json(await own(question));
      },
    },
    {
      method: 'POST',
      path: peerSearchPath,
      access: 'read',
      summary: 'searches the output of this host’s containers, for other agents',
      async handle({ principal, body }) {
        if (principal !== 'cluster') return problem(403, 'for agents with the cluster key: others use /v1/logs/NAME');
        const wanted = ownSearch(body);
        if (wanted === null) return problem(400, 'invalid request');
        return search.own(wanted).then(json, (error: Error) => problem(503, error.message));
      },
    },
  ];
}

/** Sending pauses while a client has more unread bytes than this. */
const busyBytes = 256 * 1024;
/** A message has at most this many characters of text, and so stays below the limit for unread data. */
const messageLength = 128 * 1024;

export function containerLogStream(logs: ClusterLogs): Stream {
  return {
    path: '/v1/logs',
    access,
    isOutput: true,
    rolePrefix: sandboxOf(''),
    summary: 'WebSocket ?name=SANDBOX[/PROCESS[.N]]: the same lines as GET /v1/logs/NAME, and then each new one',
    open(query, _send, socket) {
      const question =
        query.has('grep') || query.has('until')
          ? { error: 'to search, use GET /v1/logs/NAME' }
          : questionOf(query.get('name') ?? '', query);
      const refuse = (error: string): void => {
        socket.post(JSON.stringify({ error }));
        socket.close(1008, 'refused');
      };
      if ('error' in question) {
        refuse(question.error);
        return () => {};
      }
      const waiting: string[] = [];
      const drained = (): void => {
        while (waiting.length > 0 && socket.backlog() < busyBytes) socket.post(waiting.shift() ?? '');
      };
      const leave = logs.follow(question, {
        refuse,
        isBusy: () => waiting.length > 0 || socket.backlog() >= busyBytes,
        send(answer) {
          waiting.push(...inPieces(answer).map((piece) => JSON.stringify(piece)));
          drained();
        },
      });
      return { receive() {}, drained, leave };
    },
  };
}

function inPieces({ lines, notes }: LogAnswer): readonly LogAnswer[] {
  const pieces: LogAnswer[] = [];
  let from = 0;
  let length = 0;
  for (const [index, { text }] of lines.entries()) {
    length += text.length;
    if (length < messageLength) continue;
    pieces.push({ lines: lines.slice(from, index + 1), notes: [] });
    from = index + 1;
    length = 0;
  }
  return [...pieces, { lines: lines.slice(from), notes }];
}

function questionOf(text: string, query: URLSearchParams): LogQuestion | { readonly error: string } {
  const name = parseLogName(text);
  if (name === null) return { error: `"${text}": expected SANDBOX, SANDBOX/PROCESS or SANDBOX/PROCESS.N` };
  const lines = Number(query.get('lines') ?? usualLines);
  if (!Number.isInteger(lines) || lines < 0 || lines > maxLines) return { error: `lines is 0 to ${maxLines}` };
  const since = query.get('since');
  if (since !== null && !/^\d{1,15}$/.test(since)) return { error: 'since is a time in milliseconds since 1970' };
  const release = query.get('release');
  if (release !== null && !/^\d{1,9}$/.test(release)) return { error: 'release is a number' };
  const filter = appFilter(release === null ? undefined : Number(release), query.has('requests'));
  if (Object.keys(filter).length > 0 && appOfSandbox(name.sandbox) === null)
    return { error: `${name.sandbox} is not an app, so it has no releases and no log of requests` };
  if (filter.requests && (release !== null || name.instance !== null))
    return { error: 'the router does not know which instance or release has answered a request' };
  return {
    text,
    name: { ...name, ...filter },
    lines,
    since: since === null ? null : Number(since),
    host: query.get('host'),
  };
}

function selectionOf(query: URLSearchParams): Pick<Search, 'until' | 'pattern'> | { readonly error: string } {
  const [until, text] = [query.get('until'), query.get('grep')];
  if (until !== null && !/^\d{1,15}$/.test(until)) return { error: 'until is a time in milliseconds since 1970' };
  const pattern = text ? { text, isFixed: query.has('fixed'), ignoresCase: query.has('ignore-case') } : null;
  const error = pattern && patternProblem(pattern);
  return error === null ? { until: until === null ? null : Number(until), pattern } : { error };
}

/** Returns null if the body is not a valid request. */
function ownSearch(body: unknown): Search | null {
  const question = ownQuestion(body);
  const { until = null, pattern = null } = (body ?? {}) as Partial<Search>;
  if (question === null || (until !== null && !Number.isSafeInteger(until))) return null;
  if (pattern !== null && (typeof pattern.text !== 'string' || patternProblem(pattern) !== null)) return null;
  return { name: question.name, lines: question.lines, since: question.since, until, pattern };
}

function appFilter(release: unknown, requests: unknown): Pick<LogName, 'release' | 'requests'> {
  return { ...(typeof release === 'number' ? { release } : {}), ...(requests === true ? { requests } : {}) };
}

/** Returns null if the body is not a valid request. */
function ownQuestion(body: unknown): OwnQuestion | null {
  const { name, lines, since, after, follow } = (body ?? {}) as Partial<OwnQuestion>;
  const { sandbox, process = null, instance = null } = name ?? {};
  const text = `${sandbox}${process === null ? '' : `/${process}${instance === null ? '' : `.${instance}`}`}`;
  const parsed = parseLogName(text);
  const isNumber = (value: unknown): value is number => Number.isSafeInteger(value) && (value as number) >= 0;
  if (parsed === null || !isNumber(lines) || lines > maxLines) return null;
  if (since !== null && !isNumber(since)) return null;
  const places = Object.entries(after ?? {}).flatMap(([key, place]) =>
    isNumber(place?.inode) && isNumber(place.offset) ? [[key, { inode: place.inode, offset: place.offset }]] : [],
  );
  return {
    name: { ...parsed, ...appFilter(name?.release, name?.requests) },
    lines,
    since,
    after: after ? Object.fromEntries(places) : null,
    follow: follow === true,
  };
}
