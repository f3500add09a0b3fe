// Faulty copies of the links and the policy. Each must violate its invariant, or that invariant checks nothing.
import { type LinkConfig, linkConfig } from '../../datacenters/config.ts';
import type { ReportMessage } from '../../datacenters/messages.ts';
import type { Site } from '../../datacenters/state.ts';
import { stepLinks } from '../../datacenters/step.ts';
import { baseLibrary } from '../../verwalter/scheduler/library.ts';
import type { SimSite } from './site.ts';

export interface Copy {
  readonly step?: typeof stepLinks;
  readonly config?: LinkConfig;
  /** Replaces modules of the policy. */
  readonly library?: Readonly<Record<string, string>>;
  readonly meddle?: (site: SimSite) => void;
}

function edited(module: string, ...edits: readonly (readonly [from: string, to: string])[]): Copy {
  const path = `stellwerk/${module}.lua`;
  const text = edits.reduce((source, [from, to]) => {
    if (!source.includes(from)) throw new Error(`${path} does not contain "${from}"`);
    return source.replace(from, to);
  }, baseLibrary.files[path] ?? '');
  return { library: { [path]: text } };
}

/** Changes what a site believes after each report. */
function onReport(
  change: (site: Site, message: ReportMessage, session: string, nowMs: number, wallMs: number) => void,
): Copy {
  return {
    step(links, event, env) {
      const effects = stepLinks(links, event, env);
      if (event.kind !== 'message' || event.message.kind !== 'report') return effects;
      const hello = links.connections.get(event.connection)?.hello;
      const site = links.sites.get(hello?.site ?? '');
      if (hello != null && site !== undefined) change(site, event.message, hello.session, env.nowMs, env.wallMs);
      return effects;
    },
  };
}

export const brokenCopies = {
  letsThemVote: (): Copy => ({
    meddle({ keepers }) {
      for (const [{ state }, { links }] of keepers) {
        const others = [...links.sites.values()].reduce((sum, { report }) => sum + (report?.value.nodes.known ?? 0), 0);
        if (state === null || others === 0) continue;
        const config = { ...state.election.config, expectedPeers: links.facts.figures.nodes.known + others };
        Object.assign(state, { election: { ...state.election, config } });
      }
    },
  }),
  hearingIsEnough: (): Copy => ({
    config: { ...linkConfig, heardUsMs: Number.POSITIVE_INFINITY },
    step(links, event, env) {
      for (const connection of links.connections.values())
        if (connection.pulse !== null) connection.receivedMs = env.nowMs;
      return stepLinks(links, event, env);
    },
  }),
  losesAtOnce: () => edited('datacenters', ['lost_after_ms = 60000', 'lost_after_ms = 15000']),
  believesItselfAlone: () => edited('datacenters/verdicts', ['ago_ms <= round.rules.witness_ms', 'false']),
  trustsTheirClock: () =>
    onReport((site, { wall }, _session, nowMs, wallMs) => {
      site.heardMs = nowMs + Math.max(0, wall - wallMs);
    }),
  takesOldReports: () =>
    onReport((site, { number, report: value }, session, atMs) => {
      site.report = { session, number, value, atMs };
    }),
  lendsForEver: () => edited('datacenters/lend', ['used and may_linger', 'used']),
  promisesTwice: () =>
    edited(
      'datacenters/lend',
      ['local left = running - serving', 'local left = 1000'],
      ['claimed > room and claims[name] * room // claimed or claims[name]', 'math.min(claims[name], room)'],
      ['share + lingers, room - running', 'share + lingers, room'],
    ),
  lendsTheLast: () => edited('datacenters', ['notice_ms = 30000', 'notice_ms = 300000']),
  waitsForTheLost: () => edited('datacenters/verdicts', ["if seen.state ~= 'silent' or", 'if true or']),
  stopsBeforeStart: () =>
    edited('datacenters/cover', [
      'math.min(after.instances, unclaimed, room)',
      "round.links.others.ams and round.links.others.ams.state == 'reachable' and 0 or after.instances",
    ]),
  forgetsVerdicts: () =>
    edited('datacenters/verdicts', [
      "if site.verdict == 'fine' then return end",
      "if seen.state == 'reachable' then site.verdict, site.earlier = 'fine', nil end\n  if site.verdict == 'fine' then return end",
    ]),
  startsAllAtOnce: () => edited('datacenters/cover', ['math.max(5, -(-target // 4))', 'target']),
  asksAnew: () =>
    edited('datacenters/borrow', [
      'function borrow.step(round, role, kept)',
      'function borrow.step(round, role, kept)\n  if round.links.uptime_ms < 20000 then kept.asks, kept.full = nil, nil end',
    ]),
  tellsEverything: (): Copy => ({ config: { ...linkConfig, reportBytes: { perSecond: 1e9, saved: 1e9 } } }),
  neverDialsAgain: (): Copy => ({ config: { ...linkConfig, retryMs: { firstMs: 1e12, maxMs: 1e12 } } }),
} satisfies Readonly<Record<string, () => Copy>>;
