import { existsSync, mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { isObject, type JsonObject } from '../../../base/json.ts';
import { type AgentClient, errorOf } from '../../../client/agent.ts';
import type { Replied } from '../../../client/call.ts';
import { ask } from '../../../client/call.ts';
import { exits } from '../../../client/exits.ts';
import { agentUrl, isSshTarget, urlOf } from '../../../client/target.ts';
import type { Answer } from '../../../http/endpoint.ts';
import { readMetadata } from '../../../verwalter/configuration/metadata.ts';
import { type Agent, type AgentOptions, withAgent } from './connect.ts';

export interface PullOptions extends AgentOptions {
  readonly force: boolean;
  readonly json: boolean;
}

interface Pulled {
  /** Paths that were written. */
  readonly written: readonly string[];
  readonly warnings: readonly string[];
}

const timeoutMs = 60_000;

type InputReply = Replied<Answer<'GET /v1/scheduler_input'>>;

/** `verwalter pull`. Returns the exit code. */
export async function pullCommand(host: string | undefined, dir: string, options: PullOptions): Promise<number> {
  const named = host === undefined ? {} : isSshTarget(host) ? { to: host } : { url: urlOf(host) };
  const { written, warnings } = await withAgent({ ...options, ...named }, 'announced-project', (agent) =>
    pull(dir, agent, (addr) => inputOfLeader(agent, addr, options), options.force),
  );
  for (const warning of warnings) process.stderr.write(`warning: ${warning}\n`);
  process.stdout.write(
    options.json
      ? `${JSON.stringify({ written, warnings })}\n`
      : `${written.join('\n')}\n\nnow: stellwerk verwalter schedule --config-dir CONFIG --input ${dir}/input.json\n`,
  );
  return exits.fine;
}

/** A token goes to the leader only with --token-file or --to. */
async function inputOfLeader(asked: Agent, addr: string, options: PullOptions): Promise<InputReply> {
  if (isSshTarget(asked.target))
    throw new Error(
      `only the leader has an input, and ${asked.target} is not the leader; use --to with the ssh login of the leader, which is ${addr}`,
    );
  const named = options.to === undefined ? { url: agentUrl(addr) } : { to: addr };
  return withAgent({ ...options, ...named }, 'project', (leader) =>
    ask(leader, 'GET /v1/scheduler_input', { timeoutMs }),
  );
}

/**
 * Downloads the state of a live cluster for offline work: DIR/schedule.json from /v1/schedule, DIR/input.json from the
 * leader's last round, and DIR/runtime with one file per key. `askLeader` gets the input of the agent at "ip:port". Throws if
 * there is nothing to download or existing files are in the way.
 */
async function pull(
  dir: string,
  client: AgentClient,
  askLeader: (addr: string) => Promise<InputReply>,
  force: boolean,
): Promise<Pulled> {
  const places = ['schedule.json', 'input.json', 'runtime'].map((name) => join(dir, name));
  const inTheWay = places.filter((place) => existsSync(place));
  if (inTheWay.length > 0 && !force) {
    throw new Error(`${inTheWay.join(', ')}: already present; use --force to overwrite`);
  }
  const schedule = await ask(client, 'GET /v1/schedule', { timeoutMs });
  if (!schedule.ok) throw new Error(`/v1/schedule: ${errorOf(schedule)}`);
  const input = await inputOf(client, askLeader);

  mkdirSync(dir, { recursive: true });
  for (const place of inTheWay) rmSync(place, { recursive: true });
  const [scheduleFile = '', inputFile = '', runtimeDir = ''] = places;
  writeFileSync(scheduleFile, `${JSON.stringify(schedule.value, null, 2)}\n`);
  writeFileSync(inputFile, `${JSON.stringify(input, null, 2)}\n`);
  mkdirSync(runtimeDir);
  const runtime = isObject(input.runtime) ? input.runtime : {};
  const warnings: string[] = [];
  for (const [key, value] of Object.entries(runtime)) {
    if (/[/\0]/.test(key)) warnings.push(`runtime key ${JSON.stringify(key)} cannot be the name of a file`);
    else writeFileSync(join(runtimeDir, `${key}.json`), `${JSON.stringify(value, null, 2)}\n`);
  }
  const read = readMetadata(runtimeDir).data;
  for (const [key, value] of Object.entries(runtime)) {
    if (JSON.stringify(read[key]) !== JSON.stringify(value)) {
      warnings.push(`runtime key ${JSON.stringify(key)} is not read back as it was: input.json has it`);
    }
  }
  return { written: places, warnings };
}

async function inputOf(client: AgentClient, askLeader: (addr: string) => Promise<InputReply>): Promise<JsonObject> {
  let reply = await ask(client, 'GET /v1/scheduler_input', { timeoutMs });
  // The route answers 404 on a host that does not lead.
  if (reply.status === 404) {
    const status = await ask(client, 'GET /v1/status');
    const addr = status.ok ? status.value.leader?.addr : null;
    if (typeof addr !== 'string') throw new Error('no leader is known there, and only a leader has an input');
    reply = await askLeader(addr);
  }
  if (!reply.ok) throw new Error(`/v1/scheduler_input of the leader: ${errorOf(reply)}`);
  if (!isObject(reply.value)) throw new Error(`/v1/scheduler_input of the leader: no object`);
  return reply.value;
}
