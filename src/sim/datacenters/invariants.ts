// The numbers are those of the table in test/acceptance/datacenters.md. run.ts checks 4 and 15.
import { formatSeconds } from '../../base/durations.ts';
import { linkConfig } from '../../datacenters/config.ts';
import type { Grant } from '../../datacenters/report.ts';
import { type LinkEffect, type LinkEvent, stateOf } from '../../datacenters/state.ts';
import type { LinkEndpoint } from '../../datacenters/virtual-links.ts';
import { endOf, type Fault, isActive, minuteMs, usual } from './faults.ts';
import { type Round, roundMs, type SimSite } from './site.ts';

export class Violation extends Error {
  readonly invariant: number;

  constructor(invariant: number, atMs: number, what: string) {
    super(`invariant ${invariant} at ${formatSeconds(atMs)}: ${what}`);
    this.invariant = invariant;
  }
}

const hourMs = 60 * minuteMs;

/** What one keeper has exchanged with another site. */
interface Exchange {
  /** The start of the keeper until a message arrives. */
  heardMs: number;
  newestReport: number;
  sent: readonly { readonly atMs: number; readonly bytes: number }[];
}

function sumOf(deals: Readonly<Record<string, Readonly<Record<string, Grant>>>>): number {
  return Object.values(deals).reduce((sum, { web }) => sum + (web?.instances ?? 0), 0);
}

export class Invariants {
  readonly #sites: readonly SimSite[];
  readonly #faults: readonly Fault[];
  readonly #exchanges = new WeakMap<LinkEndpoint, Map<string, Exchange>>();
  /** These are keyed by "site other". */
  readonly #renewedMs = new Map<string, number>();
  readonly #takeovers = new Map<string, readonly number[]>();
  /** The rounds of the last two minutes. */
  readonly #rounds = new Map<SimSite, readonly Round[]>();

  constructor(sites: readonly SimSite[], faults: readonly Fault[]) {
    this.#sites = sites;
    this.#faults = faults;
  }

  afterLinkStep(keeper: LinkEndpoint, event: LinkEvent, effects: readonly LinkEffect[], nowMs: number): void {
    const { connections, sites, self } = keeper.links;
    const siteAt = (connection: string): string => connections.get(connection)?.hello?.site ?? '';
    if (event.kind === 'message' && event.message.kind !== 'hello') {
      const other = siteAt(event.connection);
      const exchange = this.#exchange(keeper, other);
      const { data, requests } = sites.get(other)?.report?.value ?? {};
      const made = Number(data?.at ?? 0);
      if (made < exchange.newestReport) throw new Violation(5, nowMs, `${self.site} takes an older report of ${other}`);
      exchange.newestReport = made;
      if (sites.get(other)?.heardMs === nowMs) exchange.heardMs = nowMs;
      if (requests === undefined || requests.web !== undefined) this.#renewedMs.set(`${self.site} ${other}`, nowMs);
    }
    for (const effect of effects) {
      if (effect.kind !== 'send' || effect.message.kind !== 'report') continue;
      const exchange = this.#exchange(keeper, siteAt(effect.connection));
      const bytes = JSON.stringify(effect.message.report).length;
      exchange.sent = [...exchange.sent.filter(({ atMs }) => nowMs - atMs < minuteMs), { atMs: nowMs, bytes }];
      const { saved, perSecond } = linkConfig.reportBytes;
      if (exchange.sent.reduce((sum, each) => sum + each.bytes, 0) > saved + 60 * perSecond + 1)
        throw new Violation(14, nowMs, `${self.site} sends more than the bound in a minute`);
    }
  }

  everySecond(nowMs: number): void {
    for (const fault of this.#faults) {
      if (fault.kind !== 'cut' || !isActive(fault, nowMs) || nowMs - fault.atMs < 35_000) continue;
      for (const [name, other] of [
        [fault.site, fault.to],
        [fault.to, fault.site],
      ]) {
        for (const { links } of this.#sites.find((site) => site.name === name)?.keepers.values() ?? []) {
          const seen = links.sites.get(other ?? '');
          if (seen !== undefined && stateOf(seen, linkConfig, nowMs) === 'reachable')
            throw new Violation(2, nowMs, `${name} calls ${other} reachable 35 s after the cut`);
        }
      }
    }
    for (const { name, world, alone } of this.#sites) {
      if (alone !== null && alone.digest() !== world.digest())
        throw new Violation(1, nowMs, `the links change the elections of ${name}`);
    }
    this.#checkTotal(nowMs);
  }

  afterRound(site: SimSite, round: Round): void {
    const earlier = this.#rounds.get(site) ?? [];
    const before = earlier.at(-1);
    this.#rounds.set(site, [...earlier.filter(({ atMs }) => round.atMs - atMs <= 2 * minuteMs + roundMs), round]);
    if (before === undefined) return;
    this.#checkVerdicts(site, before, round);
    this.#checkLending(site, round);
    this.#checkContinuity(site, before, round);
    const started = (round.output.roles.web?.taken_over ?? 0) - (before.output.roles.web?.taken_over ?? 0);
    // The part of a site is at most `total`, or what the others have run for their own load.
    const ownOf = ({ name }: SimSite): number =>
      Math.max(
        usual.wanted,
        ...this.#faults.map((fault) => (fault.kind === 'load' && fault.site === name ? usual.max : 0)),
      );
    const part = Math.max(
      round.role.total,
      this.#sites.reduce((sum, other) => sum + (other === site ? 0 : ownOf(other)), 0),
    );
    if (started > Math.max(5, Math.ceil(part / 4)))
      throw new Violation(11, round.atMs, `${site.name} takes over ${started} instances in one round`);
  }

  #exchange(keeper: LinkEndpoint, other: string): Exchange {
    const all = this.#exchanges.get(keeper) ?? new Map<string, Exchange>();
    const exchange = all.get(other) ?? { heardMs: keeper.links.startedMs, newestReport: 0, sent: [] };
    this.#exchanges.set(keeper, all.set(other, exchange));
    return exchange;
  }

  #recent(forMs: number, nowMs: number): readonly Fault[] {
    return this.#faults.filter((fault) => fault.atMs <= nowMs && endOf(fault) > nowMs - forMs);
  }

  /** Whether the same node has led the site for this long. */
  #isSteady(site: SimSite, forMs: number, nowMs: number): boolean {
    const [, keeper] = site.leader() ?? [];
    const rounds = this.#rounds.get(site) ?? [];
    const first = rounds.findLastIndex(({ atMs }) => atMs <= nowMs - forMs);
    return (
      first >= 0 &&
      rounds.slice(first).every((round) => round.keeper === keeper) &&
      nowMs - (rounds[first]?.atMs ?? 0) <= forMs + 2 * roundMs
    );
  }

  /** Whether the path between two sites has had no fault for this long. */
  #isClear(one: string, other: string, forMs: number, nowMs: number): boolean {
    return !this.#recent(forMs, nowMs).some((fault) => {
      const isInvolved = fault.site === one || fault.site === other;
      if (fault.kind === 'cut') return isInvolved && (fault.to === one || fault.to === other);
      return isInvolved && ['flap', 'slow', 'power', 'half', 'partition'].includes(fault.kind);
    });
  }

  #checkVerdicts(site: SimSite, before: Round, { atMs, keeper, state }: Round): void {
    for (const [name, { verdict }] of Object.entries(state.sites)) {
      if (verdict !== 'lost' || before.state.sites[name]?.verdict === 'lost') continue;
      if (atMs - this.#exchange(keeper, name).heardMs < minuteMs - 1)
        throw new Violation(3, atMs, `${site.name} calls ${name} lost before 60 s of silence`);
      const lost = this.#sites.find((each) => each.name === name) as SimSite;
      const witness = this.#sites.find(
        (third) =>
          third !== site &&
          third !== lost &&
          [site, lost].every((end) => this.#isClear(end.name, third.name, 2 * minuteMs, atMs)) &&
          [site, lost, third].every((each) => this.#isSteady(each, minuteMs, atMs)),
      );
      if (witness !== undefined)
        throw new Violation(3, atMs, `${site.name} calls ${name} lost, but ${witness.name} hears it`);
      const key = `${site.name} ${name}`;
      const takeovers = [...(this.#takeovers.get(key) ?? []).filter((ms) => atMs - ms < hourMs), atMs];
      this.#takeovers.set(key, takeovers);
      if (takeovers.length > 5) throw new Violation(10, atMs, `${site.name} takes over ${name} six times in an hour`);
    }
  }

  #checkLending(site: SimSite, { atMs, role, state, output }: Round): void {
    // A new leader waits a minute for a report, and restarts the timers of a predecessor whose clock was ahead.
    const hasJumped = this.#faults.some(({ kind, site: name }) => kind === 'jump' && name === site.name);
    for (const name of Object.keys(state.roles.web.loans ?? {})) {
      const overdueMs = atMs - (this.#renewedMs.get(`${site.name} ${name}`) ?? atMs) - minuteMs - hourMs;
      if (overdueMs > minuteMs && !hasJumped && this.#isClearOfOutages(site))
        throw new Violation(6, atMs, `${site.name} still lends to ${name}`);
    }
    const own = Math.min(role.wanted, role.most);
    if (sumOf(output.grants) > role.most - own) throw new Violation(7, atMs, `${site.name} grants more than its room`);
    const window = (this.#rounds.get(site) ?? []).filter((round) => atMs - round.atMs <= 30_000 + roundMs);
    const needed = Math.min(...window.map((round) => Math.min(round.role.wanted, round.role.most)));
    const hadRoom = window.every((round) => round.role.most === role.most);
    if (state.roles.web.run - (output.roles.web?.lent ?? 0) < needed && hadRoom && this.#isSteady(site, 40_000, atMs))
      throw new Violation(7, atMs, `own instances of ${site.name} have waited for 30 s`);
  }

  /** A site without a leader cannot notice that a lease has ended. */
  #isClearOfOutages({ name }: SimSite): boolean {
    return !this.#faults.some(({ kind, site }) => site === name && ['power', 'half', 'partition'].includes(kind));
  }

  #checkContinuity(site: SimSite, before: Round, { atMs, keeper, role, state, output }: Round): void {
    const asked = sumOf(output.requests);
    if (asked > Math.max(0, role.wanted - role.most)) throw new Violation(12, atMs, `${site.name} asks twice`);
    const isSame = role.wanted === before.role.wanted && role.most === before.role.most;
    if (
      keeper !== before.keeper &&
      isSame &&
      asked < sumOf(before.output.requests) &&
      atMs - keeper.links.startedMs < minuteMs
    )
      throw new Violation(12, atMs, `the new leader of ${site.name} ends a request`);
    for (const borrower of this.#sites) {
      const rounds = this.#rounds.get(borrower) ?? [];
      const stands = rounds.length > 0 && rounds.every((round) => round.output.requests[site.name]?.web !== undefined);
      const hasEnded =
        (before.state.roles.web.loans?.[borrower.name]?.asked ?? 0) > 0 &&
        !state.roles.web.loans?.[borrower.name]?.asked;
      if (stands && hasEnded && this.#isClear(site.name, borrower.name, 2 * minuteMs, atMs))
        throw new Violation(12, atMs, `${site.name} ends the lease of ${borrower.name}`);
    }
  }

  /** `total` must hold two minutes after the last change, if there is room. Only the return of power is no change. */
  #checkTotal(nowMs: number): void {
    const recent = this.#recent(2 * minuteMs, nowMs).filter(({ kind }) => kind !== 'chatter' && kind !== 'jump');
    if (recent.some(({ kind, atMs }) => kind !== 'power' || nowMs - atMs < 2 * minuteMs)) return;
    const isAway = (site: SimSite): boolean => recent.some((fault) => fault.site === site.name);
    const staying = this.#sites.filter((site) => !isAway(site));
    if (!staying.every((site) => this.#isSteady(site, 2 * minuteMs, nowMs))) return;
    for (const site of staying) {
      // An earlier verdict doubles the patience, and a site that returns in time is not replaced.
      const isPatient = (away: SimSite): boolean =>
        site.last?.state.sites[away.name]?.verdict === 'lost'
          ? nowMs - (this.#takeovers.get(`${site.name} ${away.name}`)?.at(-1) ?? 0) < minuteMs / 2
          : this.#takeovers.has(`${site.name} ${away.name}`) || away.world.nodes.some(({ state }) => state !== null);
      if (this.#sites.filter(isAway).some(isPatient)) return;
    }
    const total = staying[0]?.last?.role.total ?? 0;
    const running = this.#sites.reduce((sum, site) => sum + site.running(), 0);
    if (running >= total || staying.reduce((sum, site) => sum + (site.last?.role.most ?? 0), 0) < total) return;
    const isOff = recent.some((fault) => isActive(fault, nowMs));
    throw new Violation(isOff ? 8 : 9, nowMs, `${running} instances run instead of ${total}`);
  }
}
