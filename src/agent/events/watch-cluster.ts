import type { AppsState } from '../../apps/model/state.ts';
import { ownEntry } from '../../base/own-entry.ts';
import type { Cluster } from '../../cluster/shell.ts';
import { alertsContract } from '../../features/alerts/contract.ts';
import type { NodeAlerts } from '../../features/alerts/messages.ts';
import { askPeer } from '../../http/peers/ask-peer.ts';
import type { PeerClient } from '../../http/peers/peer-http.ts';
import type { Overview } from '../overview/api.ts';
import { isKind } from '../problems/kinds/all.ts';
import type { Problem } from '../problems/model/problem.ts';
import { type Absences, type HostsSeen, hostEvents, isolationEvents, problemEvents } from './of-conditions.ts';
import type { EventRecord } from './record.ts';
import type { Replica } from './replica.ts';
import type { Timeline } from './timeline.ts';

type HostAlerts = Pick<NodeAlerts, 'firing' | 'active' | 'complete'>;

export interface ClusterWatchOptions {
  readonly timeline: Timeline;
  readonly replica: Replica;
  readonly cluster: Pick<Cluster, 'self' | 'members' | 'electionView'>;
  readonly http: Pick<PeerClient, 'getJson'>;
  readonly absences: () => NonNullable<HostsSeen['absences']>;
  readonly state: () => AppsState | null;
  /** Takes a machine id. */
  readonly isDrained: (id: string) => boolean;
  readonly ownAlerts: () => HostAlerts;
  readonly overview: () => Promise<Pick<Overview, 'nodes' | 'problems' | 'leaderId'>>;
  readonly nowMs: () => number;
}

const alertsTimeoutMs = 2_000;
const maxAlertBytes = 16 * 1024 * 1024;
/** Reports list all containers. While no alert changes, they are read only this often. */
const reportsEveryMs = { withProblems: 60_000, without: 300_000 } as const;

/** Returns a function that records lost hosts and problems. Only the recorder asks other hosts. */
export function watchCluster(options: ClusterWatchOptions): () => Promise<void> {
  const { timeline, replica, cluster, http, nowMs } = options;
  let absences: Absences = new Map();
  let last = { alerts: '', readMs: 0 };
  let wasInMinority = false;

  /** Null for a host that does not answer. */
  function askAlerts(): Promise<readonly (readonly [host: string, alerts: HostAlerts | null])[]> {
    const living = cluster.members().filter(({ liveness }) => liveness !== 'dead');
    const asked = living.map(async ({ addr, hostname }) => {
      const request = { addr, timeoutMs: alertsTimeoutMs, maxBytes: maxAlertBytes };
      return [hostname, await askPeer(http, alertsContract, 'GET /v1/peer/alerts', request).catch(() => null)] as const;
    });
    return Promise.all([[cluster.self.hostname, options.ownAlerts()] as const, ...asked]);
  }

  async function lookAtProblems(): Promise<void> {
    const answers = await askAlerts();
    const firing = answers.flatMap(([, each]) => each?.firing ?? []);
    const active = new Set(answers.flatMap(([, each]) => each?.active ?? []));
    const open = timeline.allLatest().filter(({ kind }) => kind === 'problem');
    const alerts = JSON.stringify([firing.map(({ id }) => id).sort(), answers.map(([, each]) => each?.complete)]);
    const everyMs = open.length + firing.length > 0 ? reportsEveryMs.withProblems : reportsEveryMs.without;
    const isUnchanged = alerts === last.alerts && Math.abs(nowMs() - last.readMs) < everyMs;
    if (isUnchanged && absences.size === 0) return;
    last = { alerts, readMs: nowMs() };

    const { nodes, problems, leaderId } = await options.overview();
    const isHeard = (host: string): boolean =>
      answers.some(([name, each]) => name === host && each?.complete) &&
      nodes.some(({ hostname, reachable }) => hostname === host && reachable);
    const isVisible = ({ app, host }: EventRecord): boolean =>
      app === null && host !== null
        ? isHeard(host) || !nodes.some(({ hostname }) => hostname === host)
        : answers.every(([name]) => isHeard(name)) && (app === null || leaderId !== null);
    // Another host may not have noticed the loss yet.
    const isOutdated = (each: Problem): boolean =>
      isKind(each, 'agent-down') && options.absences().get(each.host ?? '') === 'absent';
    const state = options.state();
    const serves = (name: string): boolean => {
      const app = ownEntry(state?.apps, name);
      // A standby is meant not to run, so the end of its problem is a recovery.
      if (app?.standby?.role === 'standby') return true;
      const counts = Object.keys(app?.processes ?? {}).map((process) => ownEntry(app?.scaled, process)?.count);
      return app?.release !== undefined && !app.halt && !(counts.length > 0 && counts.every((count) => count === 0));
    };
    const present = problems.filter((each) => !isOutdated(each));
    const seen = { problems: present, firing, active, isVisible, serves, nowMs: nowMs() };
    const found = problemEvents(seen, { open, absences }, timeline.latest);
    absences = found.absences;
    replica.publish(found.records);
  }

  return async () => {
    await replica.catchUp();
    const seen = { hostname: cluster.self.hostname, members: cluster.members(), nowMs: nowMs() };
    const reached = 1 + seen.members.filter(({ liveness }) => liveness === 'alive').length;
    const isInMinority = 2 * reached < cluster.electionView().known;
    // Hosts are suspect for a moment under load, and a host that rejoins still takes some of the others for dead.
    const isSettled = isInMinority === wasInMinority;
    wasInMinority = isInMinority;
    if (isSettled) replica.publish(isolationEvents(seen, isInMinority, timeline.latest));
    if (!isSettled || isInMinority || !replica.isRecorder()) {
      [absences, last] = [new Map(), { alerts: '', readMs: 0 }];
      return;
    }
    const drained = seen.members.flatMap(({ id, hostname }) => (options.isDrained(id) ? hostname : []));
    replica.publish(hostEvents({ ...seen, drained, absences: options.absences() }, timeline.latest));
    await lookAtProblems();
  };
}
