// Which connections to open, keep and close.
import { backoffMs } from '../base/backoff.ts';
import { type Env, uniform } from '../base/env.ts';
import { type Hello, protocols } from './messages.ts';
import { type Connection, connectionsTo, type LinkEffect, type Links, siteOf } from './state.ts';

export function setTargets(links: Links, wanted: readonly string[], env: Env): readonly LinkEffect[] {
  const unwanted = [...links.targets].filter(([addr]) => !wanted.includes(addr));
  for (const [addr] of unwanted) links.targets.delete(addr);
  for (const addr of wanted.filter((each) => !links.targets.has(each)))
    links.targets.set(addr, { site: null, connection: null, failures: 0, dueMs: env.nowMs, problem: null });
  return unwanted.flatMap(([, { connection }]) => (connection === null ? [] : close(links, connection, null, env)));
}

function newConnection(target: string | null, attempt: number, nowMs: number): Connection {
  return {
    target,
    attempt,
    openedMs: nowMs,
    isConnected: false,
    hello: null,
    pulse: null,
    report: null,
    receivedMs: nowMs,
    sentMs: nowMs,
    sentReport: 0,
  };
}

/** One connection to a site's leader is enough. Without one, another target may lead to the side that has a leader. */
export function dial(links: Links, { nowMs }: Env): readonly LinkEffect[] {
  const effects: LinkEffect[] = [];
  for (const [addr, target] of links.targets) {
    if (target.connection !== null || nowMs < target.dueMs) continue;
    if (target.site !== null && connectionsTo(links, target.site).some(([, { pulse }]) => pulse?.leads)) continue;
    links.attempts += 1;
    target.connection = `dialled ${links.attempts}`;
    links.connections.set(target.connection, newConnection(addr, links.attempts, nowMs));
    effects.push({ kind: 'dial', connection: target.connection, target: addr });
  }
  return effects;
}

export function onConnected(links: Links, id: string, { nowMs }: Env): readonly LinkEffect[] {
  const known = links.connections.get(id);
  if (known === undefined && links.connections.size >= links.config.maxConnections)
    return [{ kind: 'close', connection: id }];
  const connection = known ?? newConnection(null, 0, nowMs);
  links.connections.set(id, connection);
  connection.isConnected = true;
  connection.receivedMs = nowMs;
  const message: Hello = {
    kind: 'hello',
    protocols,
    ...links.self,
    attempt: connection.attempt,
    at: Math.floor(nowMs),
  };
  return [{ kind: 'send', connection: id, message }];
}

/** `problem` is null if nothing is wrong with the target. */
export function onClosed(links: Links, id: string, problem: string | null, isRefused: boolean, env: Env): void {
  const connection = links.connections.get(id);
  links.connections.delete(id);
  const target = links.targets.get(connection?.target ?? '');
  if (connection === undefined || target === undefined) return;
  const { retryMs, silentMs } = links.config;
  const hasWorked = connection.pulse !== null && env.nowMs - connection.openedMs > silentMs;
  if (hasWorked) target.failures = 0;
  const pauseMs = backoffMs(retryMs, target.failures + 1) * uniform(env, 0.5, 1.5);
  target.connection = null;
  target.failures += 1;
  target.problem = problem;
  // Counts from the start of a failed attempt, so that its timeout does not add to the pause.
  target.dueMs = (hasWorked ? env.nowMs : connection.openedMs) + (isRefused ? retryMs.maxMs : pauseMs);
}

function close(links: Links, id: string, problem: string | null, env: Env, isRefused = false): readonly LinkEffect[] {
  onClosed(links, id, problem, isRefused, env);
  return [{ kind: 'close', connection: id }];
}

export function closeSilent(links: Links, env: Env): readonly LinkEffect[] {
  const { connectMs, silentMs } = links.config;
  return [...links.connections].flatMap(([id, { isConnected, receivedMs }]) => {
    const limitMs = isConnected ? silentMs : connectMs;
    return env.nowMs - receivedMs < limitMs ? [] : close(links, id, `no answer for ${limitMs / 1000} s`, env);
  });
}

export function onHello(
  links: Links,
  id: string,
  connection: Connection,
  hello: Hello,
  env: Env,
): readonly LinkEffect[] {
  const { self, facts, config } = links;
  const target = links.targets.get(connection.target ?? '');
  if (target !== undefined) Object.assign(target, { site: hello.site, problem: null });
  if (hello.site === self.site) {
    const isOwn = hello.node === self.node || facts.members.has(hello.node);
    if (!isOwn) links.nameTakenMs = env.nowMs;
    const effects = close(links, id, isOwn ? null : `it is also called ${self.site}`, env, true);
    if (isOwn && target !== undefined) target.dueMs = Number.POSITIVE_INFINITY;
    return effects;
  }
  if (!links.sites.has(hello.site) && links.sites.size >= config.maxSites)
    return close(links, id, `there are ${config.maxSites} other data centres already`, env, true);
  const site = siteOf(links, hello.site);
  site.version = hello.version;
  if (hello.protocols[0] > protocols[1] || hello.protocols[1] < protocols[0]) {
    site.incompatibleMs = env.nowMs;
    return close(links, id, `version ${hello.version} has no protocol in common with this one`, env, true);
  }
  site.incompatibleMs = null;
  const twin = connectionsTo(links, hello.site).find(([, other]) => other.hello?.session === hello.session);
  connection.hello = hello;
  connection.receivedMs = env.nowMs;
  // The first answer is due at once.
  connection.sentMs = Number.NEGATIVE_INFINITY;
  if (twin === undefined) return [];
  return close(links, isPreferred(connection, twin[1], self.site < hello.site) ? twin[0] : id, null, env);
}

/** Both ends choose the same one: that of the site whose name sorts first, and of two such the newer. */
function isPreferred(one: Connection, other: Connection, sortsFirst: boolean): boolean {
  const isDialled = ({ target }: Connection): boolean => target !== null;
  if (isDialled(one) !== isDialled(other)) return isDialled(one) === sortsFirst;
  const attemptOf = ({ attempt, hello }: Connection): number => attempt + (hello?.attempt ?? 0);
  return attemptOf(one) > attemptOf(other);
}
