import { masterOf } from '../../../apps/setup/host-files.ts';
import type { MasterConfig } from '../../../lithos/config/master-config.ts';
import { kernelHasMemoryController, memoryFault, readKernelCgroups } from '../../../lithos/tree/host-faults.ts';
import type { HostFault } from '../../../lithos/tree/status.ts';
import { readAgentConfig } from '../setup/agent-config.ts';
import { treeAt } from './apps.ts';
import type { Finding } from './finding.ts';
import { trial } from './trial.ts';
import { vaggaFindings } from './vagga.ts';

const endingSignals = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;

/**
 * Tries the containers of vagga, and for root also those of the tree, which keeps the faults for `stellwerk status`.
 * `firewall` is the finding of a firewall that blocks the tree's own tests.
 */
export async function containers(
  master: MasterConfig | null = installedMaster(),
  firewall?: Finding,
): Promise<readonly Finding[]> {
  const ofVagga = await vaggaFindings();
  const tree = master === null ? null : treeAt(master.path);
  const answers = await tree?.status().then(Boolean, () => false);
  if (master === null || tree === null || !answers) return [...ofVagga, ...kernelMemory()];
  const ofTree = await withDelayedSignals((stop) => trial(master, tree, stop));
  // The tree reports such a firewall itself, and only for as long as it blocks.
  const isExplained = ({ feature, available }: Finding): boolean =>
    firewall !== undefined && feature === 'connection' && !available;
  const unexplained = ofTree.filter((each) => !isExplained(each));
  // The findings are also of use if the tree has ended meanwhile.
  await tree.putFaults([...faultsOf(ofVagga, false), ...faultsOf(unexplained, true)]).catch(() => {});
  return [...ofVagga, ...ofTree.map((each) => (isExplained(each) ? { ...each, fix: firewall?.fix ?? '' } : each))];
}

/** Null unless root asks on a host with a valid master config. */
function installedMaster(): MasterConfig | null {
  try {
    return process.getuid?.() === 0 ? masterOf(readAgentConfig().options.lithosMaster) : null;
  } catch {
    return null;
  }
}

/** Without a tree, the host may never run apps, so this is not required. */
function kernelMemory(): readonly Finding[] {
  const kernel = readKernelCgroups();
  if (kernelHasMemoryController(kernel)) return [];
  const { feature, detail, fix } = memoryFault(null, kernel);
  return [{ feature, available: false, detail, fix }];
}

function faultsOf(findings: readonly Finding[], concernsApps: boolean): readonly HostFault[] {
  return findings.flatMap(({ feature, available, detail, fix = '', required }) =>
    available ? [] : [{ feature, detail, fix, stopsApps: concernsApps && required === true }],
  );
}

/** Lets `work` clean up before a signal ends the process. */
async function withDelayedSignals<T>(work: (stop: AbortSignal) => Promise<T>): Promise<T> {
  const stop = new AbortController();
  const onSignal = (signal: NodeJS.Signals): void => stop.abort(signal);
  for (const signal of endingSignals) process.on(signal, onSignal);
  try {
    return await work(stop.signal);
  } finally {
    for (const signal of endingSignals) process.off(signal, onSignal);
    if (stop.signal.aborted) process.kill(process.pid, stop.signal.reason);
  }
}
