// The parts of process and container configs that a sandbox has to allow.

import { groupBy } from '../../base/group-by.ts';
import type { LoadedConfig } from '../../config/load.ts';
import type { ConfigProblem } from '../../config/problem.ts';
import { closedNetworks, contains, parseNetwork } from '../doors/networks.ts';
import type { NetworkWish } from '../doors/wish.ts';
import type { LoadedContainer } from './container.ts';
import { patternOf } from './pattern.ts';
import type { ProcessConfig } from './process.ts';
import type { SandboxConfig } from './sandbox.ts';

interface Entry {
  readonly sandboxName: string;
  readonly sandbox: LoadedConfig<SandboxConfig>;
  readonly processes: LoadedConfig<unknown>;
  readonly processName: string;
  readonly process: ProcessConfig;
}

type DoorNetwork = NonNullable<SandboxConfig['doorNetwork']>;

export function permissionProblems(context: Entry, container: LoadedContainer): readonly ConfigProblem[] {
  const { sandbox, sandboxName, process, processes, processName } = context;
  const { allowEnviron, doorNetwork, recordsDir, secretsPrivateKey, pidsLimit, requireMemoryLimit } = sandbox.value;
  const problems: ConfigProblem[] = [];
  const refuse = (key: string, message: string): void =>
    void problems.push(processes.problemAt(`${processName}.${key}`, message));
  for (const [key, isUsed, isAllowed, needed] of [
    ['environ', process.environ.size > 0, allowEnviron, 'allow-environ: true'],
    ['secret-environ', process.secretEnviron.size > 0, allowEnviron, 'allow-environ: true'],
    ['secret-environ', process.secretEnviron.size > 0, secretsPrivateKey !== null, 'secrets-private-key'],
    ['secret-references', process.secretReferences.size > 0, secretsPrivateKey !== null, 'secrets-private-key'],
    ['secret-files', process.secretFiles.size > 0, allowEnviron, 'allow-environ: true'],
    ['secret-files', process.secretFiles.size > 0, secretsPrivateKey !== null, 'secrets-private-key'],
    ['secret-words', process.secretWords.size > 0, allowEnviron, 'allow-environ: true'],
    ['secret-words', process.secretWords.size > 0, secretsPrivateKey !== null, 'secrets-private-key'],
    ['argv', process.argv.length > 0, sandbox.value.allowExec, 'allow-exec: true'],
    ['door', process.door !== null, doorNetwork !== null, 'door-network'],
    ['reaches', process.reaches.length > 0, doorNetwork !== null, 'door-network'],
    ['offline', process.offline, doorNetwork !== null, 'door-network'],
    ['volumes', process.volumes.size > 0, sandbox.value.volumesDir !== null, 'volumes-dir'],
    ['kind', process.kind === 'Job', recordsDir !== null, 'records-dir'],
  ] as const) {
    if (isUsed && !isAllowed) refuse(key, `needs ${needed} in ${sandbox.file}`);
  }
  if (process.door !== null && process.kind !== 'Daemon') refuse('door', 'only a Daemon can have a door');
  if (process.bare && process.kind !== 'Job') refuse('bare', 'only a Job can be bare');
  if (process.argv.length > 0 && process.kind !== 'Job') refuse('argv', 'only a Job can have another program');
  if (process.extraSecretsNamespaces.length > 0 && patternOf(sandboxName) !== null) {
    refuse('extra-secrets-namespaces', `a sandbox of a pattern has only the secrets-namespaces of ${sandbox.file}`);
  }
  for (const [index, target] of process.reaches.entries()) {
    const key = doorNetwork === null ? null : refusingKey(doorNetwork, sandboxName, target);
    if (key !== null) refuse(`reaches[${index}]`, `${target} is not in door-network.${key} of ${sandbox.file}`);
  }
  if (requireMemoryLimit && container.value.memoryLimit === null) {
    problems.push(container.problemAt('memory-limit', `missing; ${sandbox.file} requires it`));
  }
  if (pidsLimit !== null && (container.value.pidsLimit ?? 0) > pidsLimit) {
    problems.push(container.problemAt('pids-limit', `${sandbox.file} allows at most ${pidsLimit}`));
  }
  return problems;
}

function allowsNetwork({ allowNetworks }: DoorNetwork, target: string): boolean {
  return allowNetworks.some((network) => contains(network, target));
}

function refusingKey(network: DoorNetwork, own: string, target: string): string | null {
  if (parseNetwork(target) !== null) {
    // Naming a part of the internet is unnecessary, but no mistake.
    const isClosed = closedNetworks.some((each) => contains(each, target) || contains(target, each));
    return isClosed && !allowsNetwork(network, target) ? 'allow-networks' : null;
  }
  const [sandbox = ''] = target.split('/');
  const isAllowed = [own, ...network.allowSandboxes].some((each) => each === sandbox || each === patternOf(sandbox));
  return isAllowed ? null : 'allow-sandboxes';
}

/** An entry without a port includes all ports. */
function reachedProcesses(entries: readonly string[]): Pick<NetworkWish, 'doors' | 'ports'> {
  const byProcess = groupBy(entries, (entry) => entry.replace(/:.*/, ''));
  const limited = [...byProcess].flatMap(([process, own]) =>
    own.includes(process) ? [] : [[process, own.map((entry) => Number(entry.slice(process.length + 1)))] as const],
  );
  return { doors: [...byProcess.keys()], ...(limited.length > 0 && { ports: Object.fromEntries(limited) }) };
}

export function networkWish({ sandbox, process }: Entry): { network?: NetworkWish } {
  const { door, reaches, offline, ownName, aliases } = process;
  const { doorNetwork, resolvConf } = sandbox.value;
  if (doorNetwork === null) return {};
  return {
    network: {
      door: door && {
        port: door.port,
        target: door.target,
        drainMs: door.drain,
        ...(door.sleepAfter !== null && { sleepAfterMs: door.sleepAfter }),
      },
      ...reachedProcesses(reaches.filter((target) => parseNetwork(target) === null)),
      networks: reaches.filter((target) => allowsNetwork(doorNetwork, target)),
      hostPorts: doorNetwork.hostPorts,
      ...(offline && { isOffline: true }),
      resolvConf,
      ...(ownName !== null && { ownName }),
      ...(aliases.size > 0 && { aliases: Object.fromEntries(aliases) }),
    },
  };
}
