// Predicts the loss or the drain of a host with the cluster's own scheduler.
import { type JsonObject, objectOf } from '../../base/json.ts';
import { quorum } from '../../cluster/election/quorum.ts';
import type { ElectionView } from '../../cluster/views.ts';
import type { HostFacts } from '../model/host-facts.ts';
import { appsOf, specOf } from '../model/state.ts';
import { votersOf } from '../storage/replication/lease.ts';
import type { Forecast, Majority, Scenario } from './api.ts';
import { copyEffects, openRuns, processEffects, runsOn, standbyEffects, volumeEffects } from './effects.ts';
import { Rehearsal, type RunScheduler } from './rehearsal.ts';

export interface Grounds {
  /** Of the leader. Its only parent is the present schedule. */
  readonly input: JsonObject;
  readonly election: Pick<ElectionView, 'known' | 'allowMinority' | 'minCluster' | 'expectedPeers'>;
  readonly isOwnScheduler: boolean;
  readonly run: RunScheduler;
  /** False ends the forecast early. */
  readonly hasTime: () => boolean;
}

/** The answers to `move`, by `APP/VOLUME`. */
type Moves = ReadonlyMap<string, JsonObject>;

export function livingHosts({ current_host: leader, peers }: JsonObject): readonly string[] {
  const members = Object.values(objectOf(peers)).map(objectOf);
  return [
    String(leader),
    ...members.flatMap(({ hostname, liveness }) => (liveness === 'dead' ? [] : String(hostname))),
  ];
}

function majorityOf(left: number, { known, allowMinority, minCluster, expectedPeers }: Grounds['election']): Majority {
  const needed = Math.max(1, minCluster, quorum(expectedPeers ?? (allowMinority ? left : known)));
  return { left, needed, remains: left >= needed };
}

export async function forecast(scenario: Scenario, grounds: Grounds): Promise<Forecast> {
  const { host, event } = scenario;
  const { input } = grounds;
  const hosts = objectOf(input.hosts) as unknown as Readonly<Record<string, HostFacts>>;
  const others = livingHosts(input).filter((name) => name !== host);
  const majority = majorityOf(others.length, grounds.election);
  const rehearsal = new Rehearsal(input, grounds.run, grounds.hasTime);
  const before = rehearsal.first;
  const hasLeader = event === 'drain' || majority.remains;
  const isScheduled = hasLeader && Object.keys(before.apps).length > 0;
  let moves: Moves = new Map();
  if (isScheduled) {
    if (event === 'loss') rehearsal.lose(host, others.find((name) => name in hosts) ?? others[0] ?? '');
    else rehearsal.drain(host);
    await rehearsal.round();
    if (event === 'drain' && !scenario.keepsVolumes) moves = await moveVolumes(rehearsal, scenario);
    await rehearsal.settle();
  }
  const voters = votersOf(before).length;
  const hasLeases =
    event === 'drain' || (hasLeader && 2 * others.filter((name) => name in before.hosts).length > voters);
  const comparison = { ...scenario, before, after: rehearsal.state, hasLeader, hasLeases };
  // What the operator could do next comes after the comparison, because it does not happen by itself.
  if (isScheduled && event === 'loss') moves = await moveVolumes(rehearsal, scenario);
  return {
    ...{ host, event, now: Number(input.now), majority },
    processes: processEffects(comparison),
    runs: runsOn(before, host),
    openRuns: openRuns(comparison),
    volumes: volumeEffects(comparison, hosts).map((volume) => {
      const { host: target, error } = moves.get(`${volume.app}/${volume.name}`) ?? {};
      const byHand = event === 'loss' && typeof target === 'string' ? target : null;
      return { ...volume, byHand, refusal: typeof error === 'string' ? error : null };
    }),
    copies: copyEffects(comparison, hosts),
    standbys: standbyEffects(comparison),
    updating: appsOf(before).flatMap(({ name, updates }) => (updates[0]?.outcome === 'running' ? name : [])),
    gaps: gapsOf(host, grounds, rehearsal),
  };
}

/** As `hosts drain` and `volumes move` do it: one group of volumes after the other. A drain moves only those of processes. */
async function moveVolumes(rehearsal: Rehearsal, { host, event }: Scenario): Promise<Moves> {
  const moves = new Map<string, JsonObject>();
  for (const app of appsOf(rehearsal.first)) {
    const now = () => rehearsal.state.apps[app.name] ?? app;
    const ofProcesses = Object.values(specOf(app, app.release)?.processes ?? {}).flatMap(({ volumes }) => volumes);
    for (const name of new Set(event === 'drain' ? ofProcesses : Object.keys(app.volumes))) {
      const present = Object.keys(app.volumes).filter((each) => now().volumes[each] === host);
      if (!present.includes(name) || rehearsal.isCutShort) continue;
      const wish = event === 'drain' ? { lossless: true, waitMs: 0 } : { off: [host] };
      const answer = await rehearsal.round({ role: app.name, action: 'move', process: name, careful: true, ...wish });
      const isDone = (): boolean => Object.values(now().identities).every((each) => !each.moving && !each.claim);
      if (answer.error === undefined) await rehearsal.settle(isDone);
      const { stayed } = now().identities[name] ?? {};
      const hasFailed = answer.moving !== undefined && stayed !== undefined;
      for (const each of present.filter((each) => each === name || now().volumes[each] !== host))
        moves.set(`${app.name}/${each}`, hasFailed ? { error: `The move would fail: ${stayed.text}.` } : answer);
    }
  }
  return moves;
}

function gapsOf(
  host: string,
  { input, isOwnScheduler }: Grounds,
  { first, firstSchedule, isCutShort }: Rehearsal,
): readonly string[] {
  const isOfApps = (role: string): boolean => (role === 'router' ? host in first.hosts : role in first.apps);
  const roles = Object.keys(objectOf(objectOf(objectOf(firstSchedule.nodes)[host]).roles)).filter(
    (role) => !isOfApps(role),
  );
  const subject = `${roles.length === 1 ? 'role' : 'roles'} ${roles.join(', ')}`;
  const ofRoles = isOwnScheduler
    ? `Your own scheduler places the ${subject} on ${host}, and only apps are predicted. To test it with a lost host, see: stellwerk verwalter simulate --help`
    : `An earlier scheduler has placed the ${subject} on ${host}. The included one does not move roles.`;
  const silent = livingHosts(input).filter((name) => name in first.hosts && !(name in objectOf(input.hosts)));
  return [
    ...(roles.length === 0 ? [] : [ofRoles]),
    ...(silent.length === 0 ? [] : [`The leader has no report from ${silent.join(', ')}. Repeat the command.`]),
    ...(isCutShort ? ['The schedule has not come to rest in time, so the result is not final.'] : []),
  ];
}
