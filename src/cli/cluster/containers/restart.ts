import { setTimeout as sleep } from 'node:timers/promises';
import { appInstanceOf, isMeant, parseLogName } from '../../../agent/logs/name.ts';
import { overviewOf } from '../../../agent/overview/client.ts';
import { appOfSandbox } from '../../../apps/model/names.ts';
import type { WrittenData } from '../../../apps/storage/model/written.ts';
import { type AgentClient, errorOf } from '../../../client/agent.ts';
import { ask } from '../../../client/call.ts';
import { exits } from '../../../client/exits.ts';
import { confirmRestart } from '../../apps/restart-losses.ts';
import type { Session } from '../../remote/session.ts';
import { restartProgress, type Watched, wasKilled } from './restart-progress.ts';

export interface RestartOptions {
  readonly host?: string;
  readonly allAtOnce: boolean;
  readonly yes: boolean;
}

interface Target {
  readonly name: string;
  readonly host: string;
  readonly print: Session['print'];
}

const lookMs = 250;
/** An agent that restarts, or a lost packet, must not end the command. */
const maxUnanswered = 20;

/** Restarts containers, except `spared`, such as jobs, which must run only once. Returns the exit code. */
export async function restart(
  { cluster: client, print }: Session,
  name: string,
  options: RestartOptions,
  spared: readonly string[] = [],
): Promise<number> {
  const pattern = parseLogName(name);
  if (pattern === null) {
    process.stderr.write(`stellwerk restart: ${name}: expected SANDBOX, SANDBOX/PROCESS or SANDBOX/PROCESS.N\n`);
    return exits.usage;
  }
  const { nodes } = await overviewOf(client);
  const asked = nodes.filter(({ id, hostname }) => [undefined, id, hostname].includes(options.host));
  if (asked.length === 0) throw new Error(`there is no host ${options.host}`);
  const found = asked.flatMap(({ hostname: host, reachable, containers }) =>
    containers
      .filter((each) => isMeant(pattern, each.name) && !spared.includes(each.name))
      .map((each) => ({ name: each.name, host, reachable, each, print })),
  );
  if (found.length === 0) throw new Error(`no container matches ${name} on ${options.host ?? 'any host'}`);
  const targets = found
    .filter(({ reachable }) => reachable)
    .sort((a, b) => a.each.process.localeCompare(b.each.process) || a.each.instance - b.each.instance);
  const app = appOfSandbox(pattern.sandbox);
  const isLost = (written: WrittenData): boolean => !written.isKept && targets.some((each) => isOf(each, written));
  if (app !== null) await confirmRestart(client, app, isLost, options.yes);
  const silent = found.filter(({ reachable }) => !reachable);
  for (const target of silent) say(target, 'not restarted: its host does not answer');

  const restarted = options.allAtOnce
    ? await Promise.all(targets.map((target) => restartOne(client, target)))
    : await inTurn(client, targets);
  return silent.length === 0 && restarted.every(Boolean) ? exits.fine : exits.notFine;
}

function isOf({ name, host }: Target, written: WrittenData): boolean {
  const own = appInstanceOf(name);
  return own !== null && host === written.host && `${own.process}.${own.instance}` === written.name;
}

/** Stops at the first that does not come back, so that the others keep the service available. */
async function inTurn(client: AgentClient, targets: readonly Target[]): Promise<readonly boolean[]> {
  for (const [index, target] of targets.entries()) {
    if (await restartOne(client, target)) continue;
    const left = targets.length - index - 1;
    if (left > 0) process.stderr.write(`stellwerk restart: stopped; not restarted: ${left} of ${targets.length}\n`);
    return [false];
  }
  return [];
}

async function restartOne(client: AgentClient, target: Target): Promise<boolean> {
  const request = { params: { name: target.name }, query: { host: target.host } };
  const startMs = performance.now();
  say(target, 'restarting');
  const begun = await ask(client, 'POST /v1/restart/*name', request);
  if (!begun.ok) {
    say(target, `not restarted: ${errorOf(begun)}`);
    return false;
  }
  const { before, withinMs } = begun.value;
  let watched: Watched = { before, untilMs: startMs + withinMs, running: null };
  for (let unanswered = 0; ;) {
    await sleep(lookMs);
    const reply = await ask(client, 'GET /v1/restart/*name', request).catch((error: Error) => error);
    if (reply instanceof Error || !reply.ok) {
      unanswered += 1;
      if (unanswered < maxUnanswered) continue;
      say(target, `unknown whether it runs: ${reply instanceof Error ? reply.message : errorOf(reply)}`);
      return false;
    }
    unanswered = 0;
    const { container } = reply.value;
    const progress = restartProgress(watched, container, performance.now());
    if (progress.kind === 'waits') {
      watched = progress.watched;
      continue;
    }
    const seconds = ((performance.now() - startMs) / 1000).toFixed(1);
    if (progress.kind === 'back' && wasKilled(container))
      say(target, 'it did not end within its kill-timeout and was killed');
    say(target, progress.kind === 'back' ? `runs again (${seconds} s)` : `did not come back: ${progress.reason}`);
    return progress.kind === 'back';
  }
}

function say({ name, host, print }: Target, text: string): void {
  print({ container: name, host }, `${name} on ${host}: ${text}`);
}
