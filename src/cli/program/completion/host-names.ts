import { join, resolve } from 'node:path';
import { appOfSandbox } from '../../../apps/model/names.ts';
import type { AgentClient } from '../../../client/agent.ts';
import { call, callOrNull } from '../../../client/call.ts';
import { localAgent, urlOf } from '../../../client/target.ts';
import type { Asked } from './complete.ts';

/** The user is waiting for the list, so a slow agent is ignored. */
const timeoutMs = 400;

/** Names that only this host or its agent knows: sandboxes, commands of a sandbox, roles, nodes. */
export async function namesOnHost(asked: Asked): Promise<readonly string[]> {
  const { path, name, words, options } = asked;
  if (path.startsWith('lithos ')) {
    const master = options.get('--master') ?? options.get('--config');
    if (name === 'SANDBOX' || name === '--sandbox') return sandboxes(master);
    if (path === 'lithos cmd' && name === 'NAME') return commandsOf(master, words[0] ?? '');
  }
  if (path.startsWith('verwalter ')) {
    const url = options.get('--url') ?? options.get('--to');
    if (name === 'role') return (await scheduled(url)).roles;
    if (name === 'node') return (await scheduled(url)).nodes;
  }
  if (/^stellwerk (logs|restart|exec|(volumes )?move)$/.test(path) && name === 'name')
    return (await running(options.get('--to'))).containers;
  if (/^stellwerk volumes? /.test(path) && ['volume', '--at', '--snapshot'].includes(name)) return stored(asked);
  if (path.startsWith('stellwerk ') && name === 'app') return (await running(options.get('--to'))).apps;
  // The other commands take hosts that the cluster does not know, or logins.
  if (
    / (drain|undrain|forget|remove|disk|silence|move|exec|restart|import)$/.test(path) &&
    ['host', '--host'].includes(name)
  )
    return (await running(options.get('--to'))).hosts;
  return [];
}

/** `containers`: NAME, NAME/PROCESS and NAME/PROCESS.N of all apps and sandboxes. */
async function running(
  agent: string | undefined,
): Promise<Readonly<Record<'containers' | 'apps' | 'hosts', readonly string[]>>> {
  try {
    const client = await clientOf(agent);
    const [{ nodes }, view] = await Promise.all([
      call(client, 'GET /v1/overview', { timeoutMs }),
      callOrNull(client, 'GET /v1/apps', { timeoutMs }),
    ]);
    const apps = view?.apps ?? [];
    const names = [
      ...nodes
        .flatMap(({ containers }) => containers.map(({ name }) => name))
        .filter((name) => appOfSandbox(name) === null),
      ...apps.flatMap((app) => [
        app.name,
        ...app.processes.flatMap((each) => [each, ...each.instances]).map(({ name }) => `${app.name}/${name}`),
      ]),
    ];
    return {
      containers: [
        ...new Set(names.flatMap((name) => [name.replace(/\/.*$/, ''), name.replace(/\.\d+$/, ''), name])),
      ].sort(),
      apps: apps.map(({ name }) => name),
      hosts: nodes.map(({ hostname }) => hostname),
    };
  } catch {
    return { containers: [], apps: [], hosts: [] };
  }
}

/** The names of all volumes, or for an option the snapshots of those that are named. */
async function stored({ name, words, options }: Asked): Promise<readonly string[]> {
  const volumes = await clientOf(options.get('--to'))
    .then(async (client) => (await call(client, 'GET /v1/volumes', { timeoutMs })).volumes)
    .catch(() => []);
  if (name === 'volume') return volumes.map((volume) => `${volume.app}/${volume.name}`);
  return volumes
    .filter((volume) => words.includes(`${volume.app}/${volume.name}`))
    .flatMap(({ snapshots }) => snapshots.map(({ id }) => id));
}

/** Rejects a target with ssh, because a login takes too long and may ask for a passphrase. */
async function clientOf(target: string | undefined): Promise<AgentClient> {
  const { singleAgent } = await import('../../../client/single-agent.ts');
  return singleAgent(urlOf(target ?? localAgent));
}

async function masterOf(file = '/etc/lithos/master.yaml') {
  const { loadMaster } = await import('../../../lithos/config/master.ts');
  const loaded = loadMaster(file);
  return loaded.kind === 'loaded' ? loaded.master : null;
}

async function sandboxes(file: string | undefined): Promise<readonly string[]> {
  const { sandboxNames } = await import('../../../lithos/config/load-desired.ts');
  const master = await masterOf(file);
  const found = master === null ? null : sandboxNames(master.sandboxesDir);
  return found !== null && 'names' in found ? found.names : [];
}

async function commandsOf(file: string | undefined, sandbox: string): Promise<readonly string[]> {
  const { loadSandbox } = await import('../../../lithos/config/sandbox.ts');
  const { loadProcesses } = await import('../../../lithos/config/process.ts');
  const master = await masterOf(file);
  if (master === null) return [];
  const own = loadSandbox(join(master.sandboxesDir, `${sandbox}.yaml`));
  if (own.kind !== 'loaded') return [];
  const processes = loadProcesses(resolve(master.processesDir, own.value.configFile ?? `${sandbox}.yaml`));
  if (processes.kind !== 'loaded') return [];
  return [...processes.value].filter(([, { kind }]) => kind === 'Command').map(([name]) => name);
}

async function scheduled(agent: string | undefined): Promise<Readonly<Record<'roles' | 'nodes', string[]>>> {
  const keys = (value: unknown): string[] => (typeof value === 'object' && value !== null ? Object.keys(value) : []);
  try {
    const { data } = await call(await clientOf(agent), 'GET /v1/schedule', { timeoutMs });
    return { roles: keys(data.roles), nodes: keys(data.nodes) };
  } catch {
    return { roles: [], nodes: [] };
  }
}
