import { isObject, type Json, type JsonObject, parseJson } from '../../base/json.ts';
import { readTextFile } from '../../base/text-file.ts';
import type { Terminal } from '../replay/replay-command.ts';
import { diffSchedules, type Move } from '../schedule/diff.ts';
import { movesSummary, moveTable } from '../schedule/move-table.ts';
import { fetchLocally } from './client.ts';

function isHash(text: string): boolean {
  return /^[0-9a-f]{64}$/.test(text);
}
const timeoutMs = 10_000;

/** `stellwerk verwalter diff`. Returns the exit code: 0 nothing moves, 1 something moves, 2 error. */
export async function diffCommand(
  a: string,
  b: string,
  options: { readonly url: string; readonly json: boolean },
  { print, complain }: Terminal,
): Promise<number> {
  let moves: readonly Move[];
  try {
    moves =
      isHash(a) && isHash(b)
        ? await askedMoves(a, b, options.url)
        : diffSchedules(await read(a, options.url), await read(b, options.url));
  } catch (error) {
    complain(`${(error as Error).message}\n`);
    return 2;
  }
  print(options.json ? `${JSON.stringify(moves, null, 2)}\n` : `${moveTable(moves)}${movesSummary(moves)}\n`);
  return moves.length === 0 ? 0 : 1;
}

async function askedMoves(a: string, b: string, url: string): Promise<readonly Move[]> {
  const answer = await ask(`${url}/v1/diff?from=${a}&to=${b}`);
  if (!isObject(answer) || !Array.isArray(answer.moves)) throw new Error(`${url}: the response is not a list of moves`);
  return answer.moves as unknown as readonly Move[];
}

/** Accepts a stored schedule, a recorded round, or bare schedule data. */
async function read(place: string, url: string): Promise<JsonObject> {
  const value = isHash(place) ? await ask(`${url}/v1/schedule/${place}`) : readJson(place);
  if (isObject(value)) {
    if (isObject(value.data) && typeof value.hash === 'string') return value.data;
    if (isObject(value.output) && isObject(value.input)) return value.output;
    return value;
  }
  throw new Error(`${place}: not a schedule: no JSON object`);
}

function readJson(file: string): Json {
  try {
    return parseJson(readTextFile(file));
  } catch (error) {
    const { message } = error as Error;
    throw new Error(message.includes(file) ? message : `${file}: ${message}`);
  }
}

async function ask(url: string): Promise<Json> {
  let reply: Response;
  try {
    reply = await fetchLocally(url, { signal: AbortSignal.timeout(timeoutMs) });
  } catch (error) {
    const { message, cause } = error as Error;
    throw new Error(`${url}: ${cause instanceof Error ? cause.message : message}; is the agent there? (--url)`);
  }
  const body = (await reply.json().catch(() => null)) as Json;
  if (reply.ok) return body;
  throw new Error(
    `${url}: ${reply.status} ${isObject(body) && typeof body.error === 'string' ? body.error : ''}`.trim(),
  );
}
