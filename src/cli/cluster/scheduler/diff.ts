import { isObject, type Json, type JsonObject, parseJson } from '../../../base/json.ts';
import { readTextFile } from '../../../base/text-file.ts';
import { errorOf } from '../../../client/agent.ts';
import type { Replied } from '../../../client/call.ts';
import { ask } from '../../../client/call.ts';
import type { Terminal } from '../../../verwalter/replay/replay-command.ts';
import { diffSchedules, type Move } from '../../../verwalter/schedule/diff.ts';
import { movesSummary, moveTable } from '../../../verwalter/schedule/move-table.ts';
import { type Agent, type AgentOptions, withAgent } from './connect.ts';

function isHash(text: string): boolean {
  return /^[0-9a-f]{64}$/.test(text);
}

/** `stellwerk verwalter diff`. Returns the exit code: 0 nothing moves, 1 something moves, 2 error. */
export async function diffCommand(
  a: string,
  b: string,
  options: AgentOptions & { readonly json: boolean },
  { print, complain }: Pick<Terminal, 'print' | 'complain'>,
): Promise<number> {
  let moves: readonly Move[];
  try {
    moves =
      isHash(a) || isHash(b)
        ? await withAgent(options, 'announced-project', (agent) => askedMoves(agent, a, b))
        : diffSchedules(scheduleIn(readJson(a), a), scheduleIn(readJson(b), b));
  } catch (error) {
    complain(`${(error as Error).message}\n`);
    return 2;
  }
  print(options.json ? `${JSON.stringify(moves, null, 2)}\n` : `${moveTable(moves)}${movesSummary(moves)}\n`);
  return moves.length === 0 ? 0 : 1;
}

/** At least one of the schedules is a hash. */
async function askedMoves(agent: Agent, a: string, b: string): Promise<readonly Move[]> {
  // The --url of this command may have the path prefix of a reverse proxy.
  const prefix = /^https?:/.test(agent.target) ? new URL(agent.target).pathname.replace(/\/$/, '') : '';
  const client = { get: (path: string) => agent.get(prefix + path) };
  if (!isHash(a) || !isHash(b)) {
    const read = async (place: string): Promise<JsonObject> =>
      scheduleIn(
        isHash(place)
          ? answerOf(agent, await ask(client, 'GET /v1/schedule/:hash', { params: { hash: place } }))
          : readJson(place),
        place,
      );
    return diffSchedules(await read(a), await read(b));
  }
  const answer = answerOf(agent, await ask(client, 'GET /v1/diff', { query: { from: a, to: b } }));
  if (!Array.isArray(answer?.moves)) throw new Error(`${agent.target}: the response is not a list of moves`);
  return answer.moves;
}

/** Accepts a stored schedule, a recorded round, or bare schedule data. */
function scheduleIn(value: unknown, place: string): JsonObject {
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

function answerOf<A>(agent: Agent, reply: Replied<A>): A {
  if (!reply.ok) throw new Error(`${agent.target}: ${errorOf(reply)}`);
  return reply.value;
}
