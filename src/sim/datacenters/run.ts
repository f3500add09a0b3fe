import { createHash } from 'node:crypto';
import { seeded } from '../../base/random.ts';
import { linkConfig } from '../../datacenters/config.ts';
import { stateOf } from '../../datacenters/state.ts';
import { type Path, VirtualLinks } from '../../datacenters/virtual-links.ts';
import type { SimNode } from '../model.ts';
import type { Copy } from './broken.ts';
import { endOf, type Fault, isActive, minuteMs, type Scenario, usual } from './faults.ts';
import { Invariants, Violation } from './invariants.ts';
import { type Role, type Round, SimSite } from './site.ts';

export interface Played {
  readonly endMs: number;
  readonly rounds: number;
  /** A digest of all counts, requests, grants and verdicts. */
  readonly decisions: string;
}

export interface PlayOptions {
  readonly copy?: Copy | undefined;
  /** The clock of each further site is this much ahead. */
  readonly skewMs?: number;
  /** Runs the elections of each site without links too. */
  readonly isCompared?: boolean;
}

const stepMs = 250;
const epochMs = 1_800_000_000_000;
const linksUpMs = 2 * minuteMs;
/** Five minutes of being sound, ten of giving back, and a margin. Instances that are in use stay for another hour. */
const restMs = 20 * minuteMs;

function pathAt(faults: readonly Fault[], from: string, to: string, nowMs: number): Path {
  let path: Path = { isCut: false, delayMs: 20, jitterMs: 2, loss: 0 };
  for (const fault of faults) {
    if (!isActive(fault, nowMs) || (fault.site !== from && fault.site !== to)) continue;
    if (fault.kind === 'slow') path = { ...path, delayMs: 300, jitterMs: 100, loss: fault.loss };
    const isCut = fault.kind === 'cut' && (fault.to === to || (fault.to === from && !fault.isOneWay));
    if (isCut || (fault.kind === 'flap' && (nowMs - fault.atMs) % 120_000 < 70_000)) path = { ...path, isCut: true };
  }
  return path;
}

function roleAt({ faults, sites, isUsed }: Scenario, site: string, nowMs: number): Role {
  const active = faults.filter((fault) => fault.site === site && isActive(fault, nowMs));
  return {
    wanted: active.findLast((fault) => fault.kind === 'load')?.wanted ?? usual.wanted,
    most: active.some(({ kind }) => kind === 'half') ? usual.max / 2 : usual.max,
    total: usual.wanted * Object.keys(sites).length,
    in_use: isUsed ? true : null,
  };
}

/** Keeps the nodes in the state that the faults demand. `killedMs`: until when an agent stays down. */
function applyFaults(
  site: SimSite,
  faults: readonly Fault[],
  killedMs: ReadonlyMap<SimNode, number>,
  nowMs: number,
): void {
  const { nodes, net } = site.world;
  const own = faults.filter((fault) => fault.site === site.name);
  if (own.some(({ kind, atMs }) => kind === 'power' && atMs === nowMs)) site.cutPower();
  for (const node of nodes) {
    const share = (node.index + 1) / nodes.length;
    const isOff = own.some((fault) =>
      fault.kind === 'power'
        ? isActive({ ...fault, forMs: fault.forMs + share * fault.spreadMs }, nowMs)
        : fault.kind === 'half' && share <= 0.5 && isActive(fault, nowMs),
    );
    if (isOff && node.state !== null) site.crash(node, false);
    if (!isOff && node.state === null && nowMs >= (killedMs.get(node) ?? 0))
      site.operate((world) => world.start(node.index));
  }
  const isParted = own.some((fault) => fault.kind === 'partition' && isActive(fault, nowMs));
  if (isParted === (net.groups !== null)) return;
  const groups = isParted ? nodes.map((node) => Number(node === site.leader()?.[0])) : null;
  site.operate((world) => Object.assign(world.net, { groups }));
}

function decisionsOf({ state, output }: Round): string {
  const verdicts = Object.entries(state.sites).map(([name, { verdict }]) => [name, verdict]);
  return JSON.stringify([output.requests, output.grants, output.roles.web?.taken_over, verdicts]);
}

function areLinked(sites: readonly SimSite[], nowMs: number): boolean {
  return sites.every((site) => {
    const seen = [...(site.leader()?.[1].links.sites.values() ?? [])];
    return seen.filter((other) => stateOf(other, linkConfig, nowMs) === 'reachable').length === sites.length - 1;
  });
}

function isAtRest({ last }: SimSite): boolean {
  const verdicts = Object.values(last?.state.sites ?? {});
  return last?.state.roles.web.run === usual.wanted && verdicts.every(({ verdict }) => verdict === 'fine');
}

/** Plays a scenario until everything is at rest again. Throws a Violation. */
export function play(scenario: Scenario, { copy = {}, skewMs = 0, isCompared = false }: PlayOptions = {}): Played {
  const { seed, faults } = scenario;
  const names = Object.keys(scenario.sites);
  const wallMs = (name: string, atMs: number): number =>
    faults.reduce(
      (ms, fault) => (fault.kind === 'jump' && fault.site === name && isActive(fault, atMs) ? ms + fault.byMs : ms),
      epochMs + atMs + skewMs * names.indexOf(name),
    );
  const network: VirtualLinks = new VirtualLinks({
    sites: names,
    random: seeded(seed),
    path: (...where) => pathAt(faults, ...where),
    wallMs,
    step: copy.step,
    config: copy.config,
    observe(keeper, event, effects) {
      invariants.afterLinkStep(keeper, event, effects, network.nowMs);
      if (effects.some(({ kind }) => kind === 'changed')) sites[names.indexOf(keeper.links.self.site)]?.hurry();
    },
  });
  const sites = Object.entries(scenario.sites).map(
    ([name, nodes], index) =>
      new SimSite({ name, nodes, seed: seed + index, isCompared, network, library: copy.library }),
  );
  const invariants = new Invariants(sites, faults);
  const kills = new Set(faults.filter((fault) => fault.kind === 'kill'));
  const killedMs = new Map<SimNode, number>();
  const decisions = createHash('sha256');
  let healedMs = Math.max(minuteMs, ...faults.map(endOf));
  let rounds = 0;

  function stepSite(site: SimSite, nowMs: number): void {
    site.operate((world) => world.runTo(nowMs));
    applyFaults(site, faults, killedMs, nowMs);
    site.followElection();
    copy.meddle?.(site);
    const before = site.last;
    const round = site.round(roleAt(scenario, site.name, nowMs), wallMs(site.name, nowMs));
    if (round !== null) {
      rounds += 1;
      decisions.update(`${nowMs} ${round.state.roles.web.run} ${decisionsOf(round)}`);
      invariants.afterRound(site, round);
    }
    if (faults.some((fault) => fault.kind === 'chatter' && fault.site === site.name && isActive(fault, nowMs)))
      site.chatter();
    const hasDecided = round !== null && before !== null && decisionsOf(round) !== decisionsOf(before);
    for (const kill of kills) {
      const [leader] = site.leader() ?? [];
      if (kill.site !== site.name || nowMs < kill.atMs || leader === undefined) continue;
      if (kill.when === 'deal' && !hasDecided) continue;
      kills.delete(kill);
      site.crash(leader, true);
      killedMs.set(leader, nowMs + kill.forMs);
      healedMs = Math.max(healedMs, nowMs + kill.forMs);
    }
  }

  for (let nowMs = 0; ; nowMs += stepMs) {
    network.runTo(nowMs);
    for (const site of sites) stepSite(site, nowMs);
    if (nowMs % 1000 !== 0) continue;
    invariants.everySecond(nowMs);
    if (nowMs < healedMs + linksUpMs) continue;
    if (!areLinked(sites, nowMs)) throw new Violation(15, nowMs, 'a link is still down');
    if (sites.every(isAtRest)) return { endMs: nowMs, rounds, decisions: decisions.digest('hex') };
    if (nowMs > healedMs + restMs + (scenario.isUsed ? 60 * minuteMs : 0))
      throw new Violation(15, nowMs, 'instances have not returned to their sites');
  }
}

/** Plays the scenario twice: next to elections without links, and with clocks that are days apart. */
export function playAndCompare(scenario: Scenario, copy?: Copy): Played {
  const played = play(scenario, { copy, isCompared: true });
  let difference = 'the decisions differ';
  try {
    if (play(scenario, { copy, skewMs: 24 * 60 * minuteMs }).decisions === played.decisions) return played;
  } catch (error) {
    difference = (error as Error).message;
  }
  throw new Violation(4, played.endMs, `with other clocks: ${difference}`);
}
