// What beats and reports tell about another site.
import type { Env } from '../base/env.ts';
import type { Beat, ReportMessage } from './messages.ts';
import { type Connection, connectionsTo, type Links, type Site, siteOf } from './state.ts';

export function onPulse(links: Links, connection: Connection, message: Beat | ReportMessage, env: Env): void {
  const { nowMs, wallMs } = env;
  const { hello } = connection;
  if (hello === null) return;
  connection.receivedMs = nowMs;
  connection.pulse = message;
  if (message.kind === 'report') connection.report = { number: message.number, value: message.report };
  const [echoedMs, agoMs] = message.echo;
  const site = siteOf(links, hello.site);
  site.heardUsMs = Math.max(site.heardUsMs ?? 0, Math.min(nowMs, echoedMs));
  if (nowMs - echoedMs > links.config.heardUsMs) return;
  // The earliest time on our clock at which the message can have been sent.
  const sentMs = Math.min(nowMs, echoedMs + agoMs);
  const hasLeader = connectionsTo(links, hello.site).some(([, each]) => isLeading(links, each, nowMs));
  const wasSilent = !site.hasSpoken || nowMs - site.heardMs >= links.config.silentMs;
  site.leaderlessMs = hasLeader ? null : wasSilent ? nowMs : (site.leaderlessMs ?? nowMs);
  site.heardMs = nowMs;
  site.hasSpoken = true;
  site.rttMs = Math.round(nowMs - sentMs);
  site.skewMs = Math.round(message.wall + site.rttMs / 2 - wallMs);
  site.isOutvoted = message.outvoted;
  if (message.leads || !hasLeader) site.witness = { heard: message.heard, atMs: nowMs };
  if (connection.report !== null && counts(links, site, connection, sentMs, nowMs))
    site.report = { ...connection.report, session: hello.session, atMs: nowMs };
}

/** A leader that has missed a beat may have died without closing its connection. */
function isLeading({ config }: Links, { pulse, receivedMs }: Connection, nowMs: number): boolean {
  return pulse?.leads === true && nowMs - receivedMs < 1.5 * config.beatMs;
}

/** Whether the last report of this connection replaces the site's. Its sender has confirmed it at `sentMs` or later. */
function counts(links: Links, { report }: Site, connection: Connection, sentMs: number, nowMs: number): boolean {
  if (report === null) return true;
  if (report.session === connection.hello?.session) return (connection.report?.number ?? 0) > report.number;
  return connection.pulse?.leads === true && sentMs >= report.atMs && !isOutvoted(links, connection, nowMs);
}

/** A site can have two leaders. The one that sees more nodes counts, then the one with the lower id. */
export function isOutvoted(links: Links, connection: Connection, nowMs: number): boolean {
  const { hello, pulse } = connection;
  if (hello === null || pulse?.leads !== true) return false;
  return connectionsTo(links, hello.site).some(([, other]) => {
    if (other.hello === null || other.hello.node === hello.node || !isLeading(links, other, nowMs)) return false;
    const more = (other.pulse?.alive ?? 0) - pulse.alive;
    return more > 0 || (more === 0 && other.hello.node < hello.node);
  });
}
