import { spawnSync } from 'node:child_process';
import { createSocket } from 'node:dgram';
import { existsSync, statfsSync, statSync } from 'node:fs';
import { createServer } from 'node:net';
import { dirname } from 'node:path';
import type { PeerTlsStatus } from '../../../agent/peers/link.ts';
import { isObject } from '../../../base/json.ts';
import type { AgentClient } from '../../../client/agent.ts';
import { agentClient } from '../../../client/agent.ts';
import type { Replied } from '../../../client/call.ts';
import { ask } from '../../../client/call.ts';
import { maximumIdMaps } from '../../../vagga/run/own-id-maps.ts';
import type { Finding } from './finding.ts';

/** The agent's default port. */
const agentPort = 8379;
const loopback = '127.0.0.1';

export async function host(): Promise<readonly Finding[]> {
  return [subordinateIds(), await port(), ...(await tlsPort()), ...diskSpace(), ...services()];
}

/** vagga's containers use the ids of /etc/subuid and /etc/subgid. */
function subordinateIds(): Finding {
  const feature = 'subordinateIds';
  const maps = maximumIdMaps();
  if ('problem' in maps) return { feature, available: false, detail: maps.problem };
  if (maps.lack !== undefined) {
    const detail = `${maps.lack.why}; all files in vagga’s containers have the same owner`;
    return { feature, available: false, detail, fix: maps.lack.fix };
  }
  if (maps.warnings.length > 0) return { feature, available: false, detail: maps.warnings.join('; ') };
  const ids = maps.value.uidMap.reduce((sum, { count }) => sum + count, 0);
  return { feature, available: true, detail: `${ids} user ids for containers of vagga` };
}

async function port(): Promise<Finding> {
  const feature = 'agentPort';
  const free = (await tcpIsFree(agentPort)) && (await udpIsFree(agentPort));
  if (free) return { feature, available: true, detail: `${agentPort} is free, TCP and UDP`, required: true };
  if (await agentAnswers())
    return { feature, available: true, detail: `an agent answers on ${agentPort}`, required: true };
  return {
    feature,
    available: false,
    detail: `another program uses ${agentPort}; the agent cannot start`,
    fix: `stop that program (ss -lntup 'sport = :${agentPort}'), or set port: in /etc/verwalter/verwalter.yaml`,
    required: true,
  };
}

/** Empty if there is nothing to say: no cluster key, or no agent that lets us read its status. */
async function tlsPort(): Promise<readonly Finding[]> {
  const reply = await ofAgent(ask(ownAgent(), 'GET /status', { timeoutMs }));
  if (reply !== null) return peerTls(reply.ok ? reply.value.peer_tls : undefined);
  const number = agentPort + 2;
  if (await tcpIsFree(number)) return [];
  const detail = `another program uses ${number}; agents cannot encrypt requests to this host`;
  const fix = `stop that program: ss -lntp 'sport = :${number}'`;
  return [{ feature: 'peerTls', available: false, detail, fix }];
}

/** Whether requests between this agent and others are encrypted, from its status. */
export function peerTls(status: PeerTlsStatus | undefined): readonly Finding[] {
  if (status === undefined) return [];
  const feature = 'peerTls';
  const { mode, port, problem, unencrypted, blocked } = status;
  if (mode === 'off') return [{ feature, available: false, detail: 'switched off (--peer-tls off)' }];
  if (problem !== null) return [{ feature, available: false, detail: problem }];
  const [first] = [...blocked, ...unencrypted];
  if (first === undefined) {
    return [{ feature, available: true, detail: `requests between agents are encrypted, port ${port}` }];
  }
  const count = blocked.length + unencrypted.length;
  const others = count === 1 ? '' : `, and ${count - 1} more (see peer_tls in /status)`;
  const detail = `no encrypted requests to ${first.hostname} (${first.addr}): ${first.reason}${others}`;
  return [{ feature, available: false, detail }];
}

/** With null as the host, on all addresses. */
export function tcpIsFree(number: number, host: string | null = loopback): Promise<boolean> {
  return new Promise((resolve) => {
    const server = createServer();
    server.once('error', () => resolve(false));
    server.listen({ host: host ?? undefined, port: number, exclusive: true }, () => server.close(() => resolve(true)));
  });
}

function udpIsFree(number: number): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = createSocket('udp4');
    socket.once('error', () => resolve(false));
    socket.bind({ address: loopback, port: number, exclusive: true }, () => socket.close(() => resolve(true)));
  });
}

export async function agentAnswers(): Promise<boolean> {
  return (await ofAgent(ask(ownAgent(), 'GET /v1/status', { timeoutMs }))) !== null;
}

const timeoutMs = 1000;

function ownAgent(): AgentClient {
  return agentClient(`http://${loopback}:${agentPort}`, null);
}

/** Null: no agent answers. */
async function ofAgent<A>(request: Promise<Replied<A>>): Promise<Replied<A> | null> {
  const reply = await request.catch(() => null);
  return isObject(reply?.value) ? reply : null;
}

/** Folders to which the services write, with the space needed for a day of ordinary use. */
const stateFolders = ['/var/lib/verwalter', '/var/lib/cantal', '/var/log/verwalter', '/var/log/lithos', '/run/lithos'];
const neededBytes = 100 * 2 ** 20;

/** Prints one line for all folders on the same file system. */
function diskSpace(): readonly Finding[] {
  const byDevice = new Map<number, string[]>();
  for (const folder of stateFolders) {
    const { dev } = statSync(existing(folder));
    byDevice.set(dev, [...(byDevice.get(dev) ?? []), folder]);
  }
  return [...byDevice.values()].map((folders) => {
    const { bavail, bsize, ffree, files } = statfsSync(existing(folders[0] ?? '/'));
    const free = bavail * bsize;
    const enough = free >= neededBytes && (files === 0 || ffree > 1000);
    const amount = free >= 2 ** 30 ? `${Math.floor(free / 2 ** 30)} GiB` : `${Math.floor(free / 2 ** 20)} MiB`;
    const what = free >= neededBytes && !enough ? `${ffree} inodes` : amount;
    const detail = `${what} free for ${folders.join(', ')}`;
    if (enough) return { feature: 'diskSpace', available: true, detail, required: true };
    const fix = 'remove files there, or move the folder to a larger file system';
    return { feature: 'diskSpace', available: false, detail, fix, required: true };
  });
}

function existing(path: string): string {
  return existsSync(path) ? path : existing(dirname(path));
}

const units = ['lithos-tree.service', 'stellwerk-agent.service', 'cantal-agent.service'];
/** The start of one stops the other. */
const rivals: Readonly<Record<string, string>> = {
  'stellwerk-agent.service': 'cantal-agent.service',
  'cantal-agent.service': 'stellwerk-agent.service',
};

type Properties = Partial<Record<string, string>>;

/** The package's units; empty if systemd is not running or the package is not installed. */
function services(): readonly Finding[] {
  // sd_booted(3)
  if (!existsSync('/run/systemd/system')) return [];
  const { stdout } = spawnSync(
    'systemctl',
    ['show', '--property=Id,LoadState,ActiveState,SubState,UnitFileState,Result', ...units],
    { encoding: 'utf8' },
  );
  const all = (stdout ?? '')
    .split('\n\n')
    .map((block): Properties => Object.fromEntries(block.split('\n').map((line) => line.split(/=(.*)/s, 2))));
  return all.flatMap((its) => {
    const { Id: unit = '' } = its;
    const rival = all.find(({ Id }) => Id === rivals[unit]);
    return unit === '' || its.LoadState === 'not-found' ? [] : [service(unit, its, rival)];
  });
}

/** A disabled unit need not run, because administrators choose the units of each node. */
export function service(unit: string, its: Properties, rival: Properties = {}): Finding {
  const { LoadState = '', ActiveState = '', SubState = '', UnitFileState = '', Result = '' } = its;
  const feature = unit.replace(/\.service$/, '');
  const failing = ActiveState === 'failed' || SubState === 'auto-restart' || LoadState === 'bad-setting';
  if (failing) {
    const detail = `${unit} fails: ${ActiveState} (${SubState}), ${Result}`;
    const fix = `see its messages: journalctl --unit ${unit} --lines 50`;
    return { feature, available: false, detail, fix, required: true };
  }
  if (ActiveState === 'active') return { feature, available: true, detail: `runs, ${UnitFileState} at boot` };
  const isEnabled = UnitFileState === 'enabled';
  const [isRivalEnabled, isRivalActive] = [rival.UnitFileState === 'enabled', rival.ActiveState === 'active'];
  if (isEnabled ? isRivalEnabled && isRivalActive : isRivalEnabled || isRivalActive)
    return { feature, available: true, detail: `does not run (${ActiveState}); this host uses ${rival.Id} instead` };
  if (isEnabled && ActiveState === 'inactive') {
    const detail = `${unit} is enabled, but has been stopped`;
    return { feature, available: false, detail, fix: `systemctl start ${unit}`, required: true };
  }
  const start = UnitFileState === 'masked' ? `systemctl unmask ${unit}` : `systemctl enable --now ${unit}`;
  return { feature, available: true, detail: `does not run (${ActiveState}); to start it: ${start}` };
}
