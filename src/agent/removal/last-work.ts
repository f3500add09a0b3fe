import { join } from 'node:path';
import { routerSandbox, sandboxOf } from '../../apps/model/names.ts';
import { appsOf, appsStateOf, containerName } from '../../apps/model/state.ts';
import { isObject } from '../../base/json.ts';
import { loadMaster } from '../../lithos/config/master.ts';
import { loadSandbox } from '../../lithos/config/sandbox.ts';
import type { Peers } from '../../verwalter/ports.ts';
import type { LastAnswer, OverviewSources } from '../overview/overview.ts';
import { lastingProblems } from '../problems/reports.ts';
import type { LastWork } from './api.ts';

export interface LastWorkSources {
  /** The last report of each other node, by id. */
  readonly lastAnswers: ReadonlyMap<string, Pick<LastAnswer, 'report'>>;
  readonly scheduleData: () => unknown;
  readonly lithosMaster: string;
}

export interface KeepReportsOptions extends Pick<OverviewSources, 'reportOf' | 'lastAnswers'> {
  readonly peers: Pick<Peers, 'members'>;
}

const everyMs = 60_000;
const maxEachTime = 10;

/**
 * Polls the reports of other nodes, so that the workload of a lost node is known even if nobody had a page open.
 * Returns a function that stops polling.
 */
export function keepReports({ peers, reportOf, lastAnswers }: KeepReportsOptions): () => void {
  let turn = 0;
  const ask = (): void => {
    const alive = peers.members().filter(({ liveness }) => liveness === 'alive');
    for (let count = Math.min(maxEachTime, alive.length); count > 0; count -= 1) {
      const member = alive[turn % alive.length];
      turn += 1;
      if (member === undefined) continue;
      // A node that does not answer keeps its last report.
      reportOf(member).then(
        (report) => lastAnswers.set(member.id, { report, atMs: Date.now(), isSilent: false }),
        () => {},
      );
    }
  };
  const timer = setInterval(ask, everyMs).unref();
  return () => clearInterval(timer);
}

/** The last known workload of a node. */
export function lastWorkOf({ lastAnswers, scheduleData, lithosMaster }: LastWorkSources) {
  return ({ id, hostname }: { readonly id: string; readonly hostname: string }): LastWork => {
    const data = scheduleData();
    const reported = lastAnswers.get(id)?.report?.containers;
    const apps = appsOf(appsStateOf(isObject(data) ? data : undefined));
    // The report may be a minute older than the loss, or from before a deployment.
    const placed = apps.flatMap(({ name: app, instances }) =>
      Object.entries(instances).flatMap(([name, { host, was_ready, finished }]) =>
        host === hostname && was_ready && !finished ? { name: containerName(app, name), sandbox: sandboxOf(app) } : [],
      ),
    );
    const containers = reported === undefined && placed.length === 0 ? null : [...(reported ?? []), ...placed];
    const sandboxes = new Set(containers?.map(({ sandbox }) => sandbox));
    // Each host writes the files of its router itself.
    sandboxes.delete(routerSandbox);
    // The sandbox of each app has a folder for volumes, even if the app has none.
    for (const { name, volumes } of apps)
      if (!Object.values(volumes).includes(hostname)) sandboxes.delete(sandboxOf(name));
    const diverged = lastingProblems(lastAnswers.get(id)?.report ?? null).map(({ message }) => message);
    return {
      ...(diverged.length > 0 && { diverged }),
      containers: containers && [...new Set(containers.map(({ name }) => name))].sort(),
      roles: rolesOn(data, hostname),
      folders: writableFolders(lithosMaster, sandboxes),
    };
  };
}

function rolesOn(data: unknown, hostname: string): readonly string[] {
  const nodes = isObject(data) && isObject(data.nodes) ? data.nodes : {};
  const node = Object.hasOwn(nodes, hostname) ? nodes[hostname] : null;
  return isObject(node) && isObject(node.roles) ? Object.keys(node.roles).sort() : [];
}

/** All hosts usually have the same sandbox configs. A config that is unreadable here contributes no folders. */
function writableFolders(masterFile: string, sandboxes: ReadonlySet<string>): readonly string[] {
  if (sandboxes.size === 0) return [];
  const master = loadMaster(masterFile);
  if (master.kind === 'refused') return [];
  const folders = [...sandboxes].flatMap((name) => {
    const loaded = loadSandbox(join(master.master.sandboxesDir, `${name}.yaml`));
    return loaded.kind === 'refused' ? [] : [...loaded.value.writablePaths.values()];
  });
  return [...new Set(folders)].sort();
}
