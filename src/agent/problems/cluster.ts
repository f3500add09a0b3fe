import * as v from 'valibot';
import { type AppsState, appsOf } from '../../apps/model/state.ts';
import { doubledOn, hasCopiedVolume, leasedOn } from '../../apps/storage/model/writers.ts';
import { groupBy } from '../../base/group-by.ts';
import { parse, tryParse } from '../../base/schema.ts';
import { clockToleranceMs } from '../../http/access/cluster-auth.ts';
import { declared } from './kinds/all.ts';
import { plannedAbsenceMs } from './kinds/cluster.ts';
import type { Declared } from './model/declaration.ts';
import type { ClusterFacts, ElectionFacts, MemberFacts } from './model/facts.ts';
import type { Finding } from './model/problem.ts';

/** With a larger difference, schedules may be merged in the wrong order. */
const maxSkewMs = 1_000;
const firstContactMs = 10_000;

export function leaderFindings({
  election,
  members,
  hostname,
  absences,
}: Pick<ClusterFacts, 'election' | 'members' | 'hostname' | 'absences'>): readonly Finding[] {
  if (election.forgotten) {
    const message = `No leader: ${hostname} was removed from the cluster, so what it shows and runs may be outdated`;
    return [{ ...declared('no-leader', { lacksHosts: false, away: [], removed: hostname }), host: null, message }];
  }
  if (election.leaderId !== null) return [];
  const silent = members.filter(({ liveness }) => liveness !== 'alive').map(({ hostname }) => hostname);
  const away = [...silent, ...unknownHosts({ members, absences })];
  const lacksHosts = election.visible < Math.max(election.needed, election.minCluster);
  return [
    {
      ...declared('no-leader', { lacksHosts, away }),
      host: null,
      message: `No leader: ${whyNoLeader(election)}`,
      ...(election.last_stable_timestamp === null ? {} : { sinceMs: election.last_stable_timestamp }),
    },
  ];
}

function whyNoLeader({ visible, known, needed, minCluster, neverLead, willing }: ElectionFacts): string {
  if (visible < needed) return `${visible} of ${Math.max(known, visible)} hosts seen, ${needed} needed`;
  if (visible < minCluster) return `${visible} hosts seen, ${minCluster} needed by min-cluster`;
  if (neverLead) return 'this host may not be the leader, and no other one is';
  return willing
    ? 'the hosts have not agreed on one yet'
    : 'this host has no working scheduler, and no other one is the leader';
}

type GoneFacts = Pick<ClusterFacts, 'members' | 'absences' | 'apps' | 'uptimeMs' | 'isDrained'> &
  Partial<Pick<ClusterFacts, 'nowMs'>>;

/** A drain ends with the advice to restart the host. */
function isPlannedAbsence(
  { apps = null, isDrained, nowMs = 0 }: GoneFacts,
  host: string,
  heardMs: number | null,
): boolean {
  if (heardMs === null || nowMs - heardMs >= plannedAbsenceMs || !isDrained?.(apps?.hosts[host]?.id ?? ''))
    return false;
  return !appsOf(apps).some(
    ({ instances, volumes, standby }) =>
      Object.values(volumes).includes(host) ||
      [...Object.values(instances), ...Object.values(standby?.role === 'standby' ? standby.volumes : {})].some(
        (each) => each.host === host,
      ),
  );
}

export function goneFindings(facts: GoneFacts): readonly Finding[] {
  const dead = facts.members.filter(({ liveness }) => liveness === 'dead');
  const neverHeard = unknownHosts(facts).map((hostname) => ({ hostname, lastReportDirect: null }));
  return [...dead, ...neverHeard].flatMap(({ hostname: host, lastReportDirect }): readonly Finding[] => {
    const absence = facts.absences?.get(host) ?? 'absent';
    const common = { host, ...(lastReportDirect === null ? {} : { sinceMs: lastReportDirect }) };
    if (absence === 'untested') return [];
    if (absence === 'absent') {
      const isPlanned = isPlannedAbsence(facts, host, lastReportDirect);
      const gone = declared('node-gone', { host, isPlanned, hasVolumes: hasCopiedVolume(facts.apps ?? null, host) });
      return [{ ...gone, ...common, message: `Host ${host} is gone: nothing is heard from it` }];
    }
    // An agent that has just started hears the others only after a moment.
    const isEarly = (facts.uptimeMs ?? 0) < firstContactMs;
    const delay = lastReportDirect === null && isEarly && { afterMs: firstContactMs };
    return [{ ...agentDown(host, absence === 'serving', facts.apps ?? null), ...common, ...delay }];
  });
}

function agentDown(host: string, isServing: boolean, state: AppsState | null): Declared & Pick<Finding, 'message'> {
  const doubled = doubledOn(state, host).join(', ');
  if (doubled !== '')
    return {
      ...declared('agent-down', { hasSecondWriter: true }),
      message: `${host} runs without its agent, and may still accept writes for ${doubled}, which continued on another host`,
    };
  const down = appsOf(state).flatMap(({ name, instances }) =>
    Object.values(instances).flatMap((each) =>
      each.host === host && !(each.ready || each.kind || each.leaving || each.finished)
        ? `${name}/${each.process}`
        : [],
    ),
  );
  const answering =
    down.length === 0 ? 'its apps still answer' : `it still answers, except for ${[...new Set(down)].join(', ')}`;
  const text = isServing
    ? `Only the agent of ${host} is down: ${answering}, but its instances get no checks, updates or copies of their volumes`
    : `The agent of ${host} is down and its instances cannot be used from here, but the host still runs`;
  const leased = leasedOn(state, host).join(', ');
  return {
    ...declared('agent-down', { hasSecondWriter: false }),
    message: leased === '' ? text : `${text}. The programs with ${leased} stop when their lease ends (failover: auto)`,
  };
}

/** The hosts of the schedule that this agent has not heard since its start. */
function unknownHosts({ members, absences }: Pick<ClusterFacts, 'members' | 'absences'>): readonly string[] {
  return [...(absences?.keys() ?? [])].filter((name) => !members.some(({ hostname }) => hostname === name));
}

/** Compares all clocks with the median, so that all nodes name the same hosts. */
export function clockFindings({ hostname, members }: Pick<ClusterFacts, 'hostname' | 'members'>): readonly Finding[] {
  const known = members.filter(({ liveness }) => liveness === 'alive');
  const clocks = [{ hostname, skewMs: 0 }, ...known.flatMap(clockOf)].sort((a, b) => a.skewMs - b.skewMs);
  const middle = clocks[Math.floor((clocks.length - 1) / 2)];
  if (middle === undefined) return [];
  return clocks.flatMap((clock) => {
    const byMs = clock.skewMs - middle.skewMs;
    if (Math.abs(byMs) <= maxSkewMs) return [];
    const seconds = (Math.abs(byMs) / 1_000).toFixed(1);
    // Two clocks can be too far apart although each is close enough to the median.
    const isRefused = clocks.some(({ skewMs }) => Math.abs(skewMs - clock.skewMs) > clockToleranceMs);
    const effect = isRefused
      ? `. Agents refuse requests beyond ${clockToleranceMs / 1_000} s, so this host exchanges no schedules, reports or copies of volumes`
      : '';
    return [
      {
        ...declared('clock-difference', { isRefused }),
        host: clock.hostname,
        message: `The clock of ${clock.hostname} is ${seconds} s ${byMs > 0 ? 'ahead of' : 'behind'} that of ${middle.hostname}${effect}`,
      },
    ];
  });
}

function clockOf({ hostname, skewMs }: MemberFacts) {
  return skewMs === null ? [] : [{ hostname, skewMs }];
}

export function versionFindings({
  hostname,
  version,
  members,
}: Pick<ClusterFacts, 'hostname' | 'version' | 'members'>): readonly Finding[] {
  const alive = members.filter((member) => member.liveness === 'alive' && member.version !== '');
  const hosts = groupBy([{ hostname, version }, ...alive], (node) => node.version);
  if (hosts.size < 2) return [];
  const parts = [...hosts]
    .sort(([a], [b]) => b.localeCompare(a, 'en', { numeric: true }))
    .map(([each, nodes]) => `${each} on ${hostsText(nodes.map((node) => node.hostname))}`);
  return [
    {
      ...declared('version-difference', { of: 'hosts' }),
      host: null,
      subject: 'nodes',
      message: `The hosts have different versions: ${parts.join('; ')}`,
    },
  ];
}

const namedHosts = 5;

function hostsText(hosts: readonly string[]): string {
  const named = [...hosts].sort().slice(0, namedHosts).join(', ');
  return hosts.length > namedHosts ? `${named} and ${hosts.length - namedHosts} more` : named;
}

export function twinFindings({ election }: Pick<ClusterFacts, 'election'>): readonly Finding[] {
  return election.twins.map(({ id, addr }) => ({
    ...declared('machine-id-twice'),
    host: null,
    subject: `${id} ${addr}`,
    message: `Two machines have the id ${id}; one of them is at ${addr}`,
  }));
}

const noteList = v.fallback(v.array(v.unknown()), []);
const noteLists = v.fallback(v.object({ errors: noteList, warnings: noteList }), { errors: [], warnings: [] });
const noteField = v.fallback(v.optional(v.string()), undefined);
const note = v.object({ role: noteField, node: noteField, text: v.pipe(v.string(), v.nonEmpty()) });

/** Errors and warnings that the scheduler wrote into the schedule, for people. */
export function noteFindings({ notes }: Pick<ClusterFacts, 'notes'>): readonly Finding[] {
  const { errors, warnings } = parse(noteLists, notes);
  return [...notesIn(errors, 'errors'), ...notesIn(warnings, 'warnings')];
}

function notesIn(notes: readonly unknown[], list: 'errors' | 'warnings'): readonly Finding[] {
  return notes
    .flatMap((each) => tryParse(note, typeof each === 'string' ? { text: each } : each) ?? [])
    .map(({ role, node, text }) => ({
      ...declared('scheduler-note', { list }),
      host: node ?? null,
      role: role ?? null,
      subject: `${role} ${text}`,
      message: text,
    }));
}
