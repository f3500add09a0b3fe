// When to send reports and beats.
import type { Env } from '../base/env.ts';
import type { Message, Pulse } from './messages.ts';
import { isOutvoted } from './receiving.ts';
import { largestRole, maxReportBytes, reportFor } from './report.ts';
import type { Connection, LinkEffect, Links, Outgoing } from './state.ts';

/** Writes the next report for a site. It replaces one that still waits. */
export function compose(links: Links, name: string, outgoing: Outgoing, nowMs: number): void {
  const { output, facts, config } = links;
  if (output === null) return;
  const value = reportFor(name, facts.figures, output.value, nowMs - output.atMs >= config.staleMs);
  const text = JSON.stringify(value);
  const bytes = Buffer.byteLength(text);
  outgoing.problem =
    bytes <= maxReportBytes
      ? null
      : `the report for ${name} has ${bytes} bytes, more than ${maxReportBytes}; its largest role is ${largestRole(value)}`;
  if (outgoing.problem !== null || text === outgoing.waiting?.text) return;
  if (text === outgoing.released?.text) {
    outgoing.waiting = null;
    return;
  }
  links.reports += 1;
  const deals = JSON.stringify([value.requests, value.grants]);
  outgoing.waiting = { number: links.reports, value, text, deals, sinceMs: outgoing.waiting?.sinceMs ?? nowMs };
}

/** When the waiting report may be sent. */
export function releaseMs({ config }: Links, { waiting, released, releasedMs, budget }: Outgoing): number {
  if (waiting === null) return Number.POSITIVE_INFINITY;
  const dueMs =
    waiting.deals === released?.deals
      ? releasedMs + config.reportMs
      : Math.max(waiting.sinceMs + config.dealMs.wait, releasedMs + config.dealMs.pause);
  const lacking = Buffer.byteLength(waiting.text) - budget.bytes;
  return Math.max(dueMs, budget.atMs + (1000 * lacking) / config.reportBytes.perSecond);
}

function budgetAt({ config }: Links, { budget }: Outgoing, nowMs: number): number {
  const { saved, perSecond } = config.reportBytes;
  return Math.min(saved, budget.bytes + (perSecond * (nowMs - budget.atMs)) / 1000);
}

export function send(links: Links, env: Env): readonly LinkEffect[] {
  const { nowMs } = env;
  for (const { outgoing } of links.sites.values()) {
    if (nowMs < releaseMs(links, outgoing)) continue;
    outgoing.released = outgoing.waiting;
    outgoing.releasedMs = nowMs;
    outgoing.waiting = null;
  }
  const effects: LinkEffect[] = [];
  for (const [id, connection] of links.connections) {
    const outgoing = links.sites.get(connection.hello?.site ?? '')?.outgoing;
    const message = outgoing === undefined ? null : nextMessage(links, connection, outgoing, env);
    if (message === null) continue;
    connection.sentMs = nowMs;
    effects.push({ kind: 'send', connection: id, message });
  }
  return effects;
}

function nextMessage(links: Links, connection: Connection, outgoing: Outgoing, env: Env): Message | null {
  const { released } = outgoing;
  if (released !== null && released.number > connection.sentReport && links.facts.leads) {
    // Each copy counts, so that new connections cannot exceed the limit. The margin absorbs rounding.
    const left = budgetAt(links, outgoing, env.nowMs) - Buffer.byteLength(released.text);
    if (left > -1) {
      outgoing.budget = { bytes: left, atMs: env.nowMs };
      connection.sentReport = released.number;
      return { kind: 'report', ...pulseOf(links, connection, env), number: released.number, report: released.value };
    }
  }
  return env.nowMs - connection.sentMs < links.config.beatMs
    ? null
    : { kind: 'beat', ...pulseOf(links, connection, env) };
}

function pulseOf(links: Links, connection: Connection, { nowMs, wallMs }: Env): Pulse {
  const { hello, pulse, receivedMs } = connection;
  const heard = [...links.sites].flatMap(([name, { hasSpoken, heardMs }]) =>
    hasSpoken && name !== hello?.site ? [[name, Math.floor((nowMs - heardMs) / 100) * 100]] : [],
  );
  return {
    at: Math.floor(nowMs),
    echo: [(pulse ?? hello)?.at ?? 0, Math.floor(nowMs - receivedMs)],
    wall: Math.floor(wallMs),
    leads: links.facts.leads,
    alive: links.facts.figures.nodes.alive,
    heard: Object.fromEntries(heard),
    outvoted: isOutvoted(links, connection, nowMs),
  };
}
