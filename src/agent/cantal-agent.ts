import { existsSync } from 'node:fs';
import { hostname } from 'node:os';
import { logAsAsked } from '../base/log.ts';
import { nameProcess } from '../base/process-name.ts';
import { version } from '../base/version.ts';
import { alertConfigReader } from '../cantal/alerts/config.ts';
import { printOnce } from '../cantal/print.ts';
import { loadSinks } from '../cantal/sinks/config.ts';
import { UdpBindError } from '../cluster/udp.ts';
import { formatProblem } from '../config/problem.ts';
import { type Identity, readIdentity } from '../features/access/identity.ts';
import { startAlerting } from '../features/alerts/agent.ts';
import { ListenError } from '../http/listen-error.ts';
import { incurable, isUnderSystemd, mayPass } from '../native/service-exit.ts';
import { exitCodes, type Running, runDaemon, type Stops } from './daemon.ts';
import { startCantalPart } from './node/cantal.ts';
import { startRecords } from './node/records.ts';
import type { CantalAgentOptions } from './options/cantal-agent.ts';
import { nodeReport, reportRoute } from './overview/node-report.ts';

/** Runs the monitoring without verwalter. Returns the exit code (daemon.ts). */
export async function runCantalAgent(options: CantalAgentOptions): Promise<number> {
  if (options.checkConfig) return checkConfig(options);
  if (options.once) return (await printOnce(true, scanOptions(options))) === 0 ? exitCodes.stopped : exitCodes.badStart;
  const { log, problem } = logAsAsked(process.env);
  if (problem !== null) log.warn(problem);
  nameProcess('cantal-agent');
  return runDaemon({
    log,
    intervalMs: options.interval,
    farewell: 'the agent stops',
    stalledCode: exitCodes.eventLoop,
    start: (stops) => start(options, stops),
    failed: (error) => {
      if (error instanceof ListenError) return exitCodes.noHttp;
      // The address may come later, as from DHCP or a VPN, and systemd does not try again after badStart.
      if (error instanceof UdpBindError && isUnderSystemd()) return exitCodes.noHttp;
      return mayPass(error) ? exitCodes.storage : incurable(exitCodes.badStart);
    },
  });
}

async function start(options: CantalAgentOptions, ends: Stops): Promise<Running> {
  const identity = identityOf(options);
  for (const warning of [...identity.warnings, ...folderWarnings(options)]) ends.warn(warning);
  const { host, port, clusterName, storageDir = null } = options;
  const part = await startCantalPart(
    {
      ...options,
      openTo: 'local',
      historyDir: storageDir,
      sinksDir: options.configDir,
      cluster:
        clusterName === undefined
          ? null
          : {
              name: clusterName,
              join: options.join,
              network: options.network,
              storageDir,
              allowMinority: false,
              election: { neverLead: true },
            },
    },
    identity,
    ends,
  );
  const { cantal, cluster, http } = part;
  // It votes, so it must know which nodes were removed. The records also hold the silences.
  const records = startRecords({ storageDir, keys: identity.keys, cluster, http }, ends);
  const node = { id: identity.id, hostname: identity.hostname, verwalter: null, treeStatus: null };
  const { problems, routes } = startAlerting(
    { ...node, part, records, clusterName: clusterName ?? null, storageDir, intervalMs: options.interval },
    ends,
  );
  const forPeers = [records.route, reportRoute(() => nodeReport({ ...node, version, cantal, problems }))];
  await part.listen({ routes: cluster === null ? routes : [...routes, ...forPeers], streams: [] });
  return {
    greeting: `cantal-agent ${version}: ${identity.name} (${identity.id}) on ${host}:${port}`,
    onScan: (listener) => void part.cantal.onScan(listener),
    reload: part.reload,
  };
}

function identityOf(options: CantalAgentOptions): Identity {
  const { host, nodeName, overrideMachineId, clusterKey, httpTokenFile, clusterName } = options;
  if (clusterName === undefined && (clusterKey !== undefined || options.join.length > 0)) {
    throw new Error('--cluster-key and --join are for a cluster: give --cluster-name');
  }
  return readIdentity({
    host,
    // Graphite paths contain the full host name. Only verwalter uses the short one.
    hostname: hostname(),
    gossips: clusterName !== undefined,
    openCluster: options.openCluster,
    name: nodeName,
    machineId: overrideMachineId,
    clusterKeyFile: clusterKey,
    tokenFile: httpTokenFile,
  });
}

function folderWarnings({ configDir }: CantalAgentOptions): readonly string[] {
  return existsSync(configDir) ? [] : [`--config-dir ${configDir} does not exist: nothing is sent to anybody`];
}

function scanOptions(options: CantalAgentOptions) {
  return {
    maxSeries: options.maxMetrics,
    procRoot: options.procRoot,
    sysRoot: options.sysRoot,
    processMetrics: options.processMetrics,
    perCpu: options.perCpuMetrics,
    pressureAverages: options.pressureAverages,
  };
}

/** Reports the errors and warnings that a start would report. Warnings do not fail the check. */
function checkConfig(options: CantalAgentOptions): number {
  const say = (line: string): void => void process.stderr.write(`cantal-agent: ${line}\n`);
  let bad = false;
  try {
    for (const warning of identityOf(options).warnings) say(`warning: ${warning}`);
  } catch (error) {
    bad = true;
    say((error as Error).message);
  }
  for (const warning of folderWarnings(options)) say(`warning: ${warning}`);
  const { sinks, warnings, broken } = loadSinks(options.configDir);
  for (const warning of warnings) say(warning);
  const { problems } = alertConfigReader(options.configDir)();
  for (const problem of problems) say(formatProblem(problem));
  if (bad || broken || problems.length > 0) return exitCodes.badStart;
  const names = [...sinks.keys()];
  process.stdout.write(`fine; receivers: ${names.length === 0 ? 'none' : names.join(', ')}\n`);
  return exitCodes.stopped;
}
