// Starts a container through the tree, and tries its mount, its connections and its memory limit.

import { randomUUID } from 'node:crypto';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { advice, adviceText, command } from '../../../base/advice.ts';
import { errorText } from '../../../base/error-text.ts';
import { shortRequest } from '../../../http/short-request.ts';
import type { MasterConfig } from '../../../lithos/config/master-config.ts';
import { doorAddress, doorPorts } from '../../../lithos/doors/api.ts';
import { readSavedDoors } from '../../../lithos/doors/saved.ts';
import { readIfThere } from '../../../lithos/instance/state-dirs.ts';
import { testDoor } from '../../../lithos/paths/api.ts';
import type { TreeClient } from '../../../lithos/tree/client.ts';
import { memoryFault, readKernelCgroups } from '../../../lithos/tree/host-faults.ts';
import type { ContainerStatus } from '../../../lithos/tree/status.ts';
import { trialSandbox } from '../../../lithos/tree/trial.ts';
import { containerAddon, isFailure } from '../../../native/container.ts';
import type { Finding } from './finding.ts';
import {
  removeTrialConfigs,
  removeTrialFiles,
  trialInstance,
  trialLimitMiB,
  trialUseMiB,
  trialVolume,
  writeTrial,
} from './trial-sandbox.ts';

/** For each step, on a busy host. */
const stepMs = 30_000;
const connectMs = 8_000;
const pollMs = 25;

/** Needs root. Leaves nothing behind, also if `stop` ends it early. */
export async function trial(master: MasterConfig, tree: TreeClient, stop: AbortSignal): Promise<readonly Finding[]> {
  try {
    const lock = await waitFor('another "stellwerk doctor" has not ended', () => tryLock(master), stop);
    try {
      // An earlier run may have been killed.
      await clear(master, tree);
      return await steps(master, tree, stop).finally(() => clear(master, tree));
    } finally {
      containerAddon().closeFd(lock);
    }
  } catch (error) {
    const detail = `a test container does not run: ${errorText(error)}`;
    const fix = adviceText(
      advice`correct what the message names; see also ${master.logFile} and "${command('lithos', 'check')}"`,
    );
    return [{ feature: 'container', available: false, detail, fix, required: true }];
  }
}

async function steps(master: MasterConfig, tree: TreeClient, stop: AbortSignal): Promise<readonly Finding[]> {
  const word = randomUUID();
  const door = (await tree.status()).doors?.problem === null ? freeDoor(master) : null;
  writeTrial(master, word, door);
  await tree.reload(trialSandbox);
  const { lastEnd, lastOutput = [] } = await waitFor('it does not start', () => settled(master, tree), stop);
  if (lastEnd?.failure?.code === 'no-memory-controller') return [noMemoryLimit(master, true)];
  if (lastEnd !== null) {
    const end = lastEnd.signal === null ? `exit code ${lastEnd.exitCode}` : `signal ${lastEnd.signal}`;
    throw new Error(lastEnd.failure?.message ?? [end, ...lastOutput.slice(-3)].join('; '));
  }
  const origin = door === null ? `127.0.0.1:${portOf(master)}` : `${doorAddress}:${door}`;
  const ask = (path: string, timeoutMs = connectMs): Promise<string> =>
    shortRequest(`http://${origin}${path}`, { timeoutMs, signal: stop }).then(({ text }) => text, errorText);
  const started = working('container', 'the supervisor has started a container, which has written to its volume');

  const direct = await ask('/');
  if (direct !== word) return [started, noConnection(`this host cannot connect to a container (${direct})`)];
  const connection =
    door === null ? working('connection', 'from this host to a container') : doorFinding(await ask('/door'), word);
  await ask('/grow', stepMs);
  // A tree without limits starts containers only by its administrator's choice, so apps work.
  if (!isLimited((await find(tree))?.cgroup ?? null)) return [started, connection, noMemoryLimit(master, false)];
  const detail = `the kernel counts the memory of a container against its limit of ${trialLimitMiB} MiB`;
  return [started, connection, working('memoryLimit', detail)];
}

/** The container stays below its limit, because an OOM kill would raise an alert on this host. */
function isLimited(cgroup: string | null): boolean {
  if (cgroup === null) return false;
  const mebibytes = (v2: string, v1: string): number =>
    Number(readIfThere(join(cgroup, v2)) ?? readIfThere(join(cgroup, v1))) / 2 ** 20;
  return (
    mebibytes('memory.max', 'memory.limit_in_bytes') === trialLimitMiB &&
    mebibytes('memory.current', 'memory.usage_in_bytes') >= trialUseMiB
  );
}

/** The status of the container once it accepts connections or has ended. */
async function settled(master: MasterConfig, tree: TreeClient): Promise<ContainerStatus | null> {
  const { containers, problems, refused } = await tree.status();
  const container = containers.find(({ name }) => name === trialInstance);
  if (container === undefined) {
    const problem = problems.find(({ file }) => file.includes(trialSandbox))?.message;
    throw new Error(refused[`${trialSandbox}/trial`] ?? problem ?? 'the supervisor has not loaded its sandbox');
  }
  const { lastEnd, network, pid } = container;
  if (lastEnd !== null) return container;
  if (pid === null || portOf(master) === '') return null;
  if (network === undefined || network.door === 'open') return container;
  // The agent checks only apps, so it would never open this door.
  await tree.putReadiness({ [trialInstance]: { pid, ok: true } });
  return null;
}

/** The container calls its own door. The packets take the same path as those from an app to its database. */
function doorFinding(answer: string, word: string): Finding {
  if (answer === word)
    return working('connection', 'from this host and from a container, through the port of a process');
  return noConnection(`containers cannot connect to each other, so apps cannot reach their databases (${answer})`);
}

function noConnection(detail: string): Finding {
  const fix = 'let the firewall accept and forward packets from and to the interfaces lithos-*';
  return { feature: 'connection', available: false, detail, fix, required: true };
}

function noMemoryLimit(master: MasterConfig, isRequired: boolean): Finding {
  const { feature, detail, fix } = memoryFault(master, readKernelCgroups());
  return { feature, available: false, detail, fix, ...(isRequired && { required: true }) };
}

function working(feature: string, detail: string): Finding {
  return { feature, available: true, detail, required: true };
}

function portOf(master: MasterConfig): string {
  return readIfThere(join(trialVolume(master), 'port')) ?? '';
}

async function find(tree: TreeClient): Promise<ContainerStatus | undefined> {
  return (await tree.status()).containers.find(({ name }) => name === trialInstance);
}

function freeDoor({ runtimeDir }: MasterConfig): number {
  const { table, leases } = readSavedDoors(join(runtimeDir, 'doors.json'), () => {});
  const used = new Set([
    testDoor,
    ...(table?.doors ?? []).map(({ port }) => port),
    ...(table?.names ?? []).flatMap(({ ports }) => ports.map(({ door }) => door)),
    ...leases.map(({ wish }) => wish.door?.port),
  ]);
  for (let port: number = doorPorts.last; port >= doorPorts.first; port--) if (!used.has(port)) return port;
  throw new Error('all ports for processes are in use');
}

async function clear(master: MasterConfig, tree: TreeClient): Promise<void> {
  if (removeTrialConfigs(master)) {
    await tree.reload(trialSandbox);
    await waitFor('it does not stop', async () => ((await find(tree)) === undefined ? true : null));
  }
  removeTrialFiles(master);
}

function tryLock({ runtimeDir }: MasterConfig): number | null {
  const lock = containerAddon().tryLock(join(runtimeDir, 'doctor.lock'));
  if (isFailure(lock)) throw new Error(lock.message);
  return lock;
}

async function waitFor<T>(failure: string, look: () => Promise<T | null> | T | null, stop?: AbortSignal): Promise<T> {
  for (const deadline = performance.now() + stepMs; performance.now() < deadline; await sleep(pollMs)) {
    stop?.throwIfAborted();
    const found = await look();
    if (found !== null) return found;
  }
  throw new Error(`${failure} within ${stepMs / 1000} s`);
}
