import type { Env } from '../base/env.ts';
import { closeSilent, dial, onClosed, onConnected, onHello, setTargets } from './connections.ts';
import { onPulse } from './receiving.ts';
import { compose, releaseMs, send } from './sending.ts';
import { connectionsTo, type LinkEffect, type LinkEvent, type Links, requestsOf, siteOf, stateOf } from './state.ts';

const tickMs = 1_000;
const hourMs = 3_600_000;

/** The decisions about links to other sites. Has no clock and no socket. */
export function stepLinks(links: Links, event: LinkEvent, env: Env): readonly LinkEffect[] {
  const effects = [...apply(links, event, env), ...closeSilent(links, env), ...dial(links, env)];
  const hasNews = observe(links, env.nowMs);
  const mayDiffer = event.kind === 'facts' || event.kind === 'output';
  for (const [name, { outgoing }] of links.sites) {
    if (mayDiffer || (outgoing.released ?? outgoing.waiting) === null) compose(links, name, outgoing, env.nowMs);
  }
  return [...effects, ...send(links, env), ...(hasNews ? [{ kind: 'changed' } as const] : [])];
}

/** When the next tick is due. */
export function linksWakeMs(links: Links, nowMs: number): number {
  const due = [...links.sites.values()].map(({ outgoing }) => releaseMs(links, outgoing));
  return Math.ceil(Math.min(nowMs + tickMs, ...due));
}

function apply(links: Links, event: LinkEvent, env: Env): readonly LinkEffect[] {
  switch (event.kind) {
    case 'tick':
      return [];
    case 'facts':
      links.facts = event.facts;
      // The output of an earlier leadership may be outdated.
      if (!event.facts.leads) dropOutput(links);
      return [];
    case 'output':
      if (links.facts.leads) links.output = { value: event.output, atMs: env.nowMs };
      return [];
    case 'targets':
      return setTargets(links, event.targets, env);
    case 'connected':
      return onConnected(links, event.connection, env);
    case 'closed':
      onClosed(links, event.connection, event.reason, event.isRefused, env);
      return [];
    case 'message': {
      const { connection: id, message } = event;
      const connection = links.connections.get(id);
      if (connection === undefined) return [];
      if (message.kind !== 'hello') onPulse(links, connection, message, env);
      else if (connection.hello === null) return onHello(links, id, connection, message, env);
      return [];
    }
    default:
      return event satisfies never;
  }
}

function dropOutput(links: Links): void {
  links.output = null;
  for (const { outgoing } of links.sites.values()) Object.assign(outgoing, { released: null, waiting: null });
}

/** Counts silences, and returns whether the scheduler should run. */
function observe(links: Links, nowMs: number): boolean {
  const { expected, forgotten } = links.facts;
  for (const name of expected) if (name !== links.self.site && !forgotten.includes(name)) siteOf(links, name);
  let hasNews = false;
  for (const [name, site] of links.sites) {
    const state = stateOf(site, links.config, nowMs);
    if (forgotten.includes(name) && state === 'silent' && connectionsTo(links, name).length === 0) {
      links.sites.delete(name);
      hasNews = true;
      continue;
    }
    if (state === 'silent' && !site.isSilent) {
      site.silences = [...site.silences.filter((atMs) => nowMs - atMs < hourMs), nowMs];
      site.allSilences += 1;
    }
    site.isSilent = state === 'silent';
    const news = JSON.stringify([state, site.report && [requestsOf(site, nowMs), site.report.value.grants]]);
    hasNews ||= news !== site.news;
    site.news = news;
  }
  return hasNews;
}
