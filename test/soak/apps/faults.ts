// Breaks a part of a host. Each fault returns the function that mends it.
import { execFileSync } from 'node:child_process';
import { rmSync, symlinkSync, truncateSync } from 'node:fs';
import { connect, type Socket } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { tunnelPort } from '../../../src/lithos/tunnel/api.ts';
import { domainOf } from './client.ts';
import type { FaultKind } from './draw.ts';
import { streamingApp } from './history.ts';
import type { SoakHost } from './host.ts';
import type { Operator } from './operator.ts';

export type Mend = () => Promise<unknown>;

interface Strike {
  readonly operator: Operator;
  readonly host: SoakHost;
  readonly peer: SoakHost;
  /** Ends the fault in the history before it is mended. */
  readonly end: () => void;
}

const agent = 'stellwerk-agent';
/** A frozen helper is restarted within 30 s. */
const restartMs = 35_000;
/** More than one worker of nginx could hold in version 0.3.0. */
const streams = 9_000;

/** A host that was switched off meanwhile has lost the fault. */
function onSameBoot(host: SoakHost, mend: () => unknown): Mend {
  const { machine } = host;
  return async () => host.machine === machine && mend();
}

async function scripted(host: SoakHost, harm: string, mend: string): Promise<Mend> {
  await host.must(harm);
  return onSameBoot(host, () => host.must(mend));
}

/** Adds a table of the operator's own to the packet filter of the host. The host has no nft itself. */
async function filter(host: SoakHost, name: string, chains: string): Promise<Mend> {
  const nft = (input: string) =>
    execFileSync('nsenter', [`--target=${host.on.pid}`, '--net', 'nft', '-f', '-'], { input });
  nft(`table inet ${name} {\n${chains}\n}\n`);
  return onSameBoot(host, () => nft(`add table inet ${name}\ndelete table inet ${name}\n`));
}

function dropping(hook: string, match: string): string {
  return `chain ${hook} { type filter hook ${hook} priority -300; ${match} udp dport ${tunnelPort} drop; }`;
}

/** On a host without volumes, it runs for 15 s after a request. */
const wakeKeeper = 'curl -m 5 --unix-socket /run/lithos/keeper.sock http://keeper/ > /dev/null 2>&1';

/** The host must replace the processes by itself. `list` prints their ids. */
async function freeze({ operator, host, end }: Strike, what: string, list: string): Promise<Mend> {
  const pids = (await host.run(list)).output
    .trim()
    .split(/\s+/)
    .filter((pid) => pid !== '' && pid !== '0');
  // A kernel with WireGuard needs no wireguard-go.
  if (pids.length === 0) return async () => {};
  const [{ machine }, atMs] = [host, operator.nowMs()];
  await host.must(`kill -STOP ${pids.join(' ')}`);
  const isFrozen = async (): Promise<boolean> =>
    host.machine === machine && /^T/m.test((await host.run(`ps -o stat= -p ${pids.join(',')}`)).output);
  const watching = (async () => {
    while (await isFrozen()) {
      // The restart may need the agent or the tree, which another fault can have stopped.
      const others = operator.history.faults.filter((each) => each.host === host.label && each.toMs > atMs);
      if (operator.nowMs() > atMs + restartMs * operator.patience) {
        const text = `the frozen ${what} of ${host.label} was not restarted`;
        if (others.length === 1) operator.history.failures.push({ rule: 'step', atMs, text });
        return;
      }
      await sleep(1_000);
    }
    end();
  })();
  return async () => {
    await watching;
    if (await isFrozen()) await host.run(`kill -CONT ${pids.join(' ')}`);
  };
}

function mainPidOf(unit: string): string {
  return `systemctl show --property MainPID --value ${unit}`;
}

async function holdStreams({ operator, host }: Strike): Promise<Mend> {
  const sockets: Socket[] = [];
  let held = 0;
  const open = (): Promise<unknown> =>
    new Promise((resolve) => {
      const socket = connect(80, host.ip)
        .on('error', resolve)
        .on('close', resolve)
        .setTimeout(3_000, () => resolve(null));
      socket.once('data', (data) => resolve(data.includes(' 200 ') ? held++ : socket.destroy()));
      socket.write(`GET /stream HTTP/1.1\r\nHost: ${domainOf(streamingApp)}\r\nAccept: text/event-stream\r\n\r\n`);
      sockets.push(socket);
    });
  for (const endMs = Date.now() + 40_000; sockets.length < streams && Date.now() < endMs;)
    await Promise.all(Array.from({ length: 50 }, open));
  operator.note({ streams: held, host: host.label });
  return async () => {
    for (const socket of sockets) socket.destroy();
  };
}

/** Returns the function that switches it on again. */
export async function switchOff(operator: Operator, host: SoakHost): Promise<Mend> {
  const end = operator.begin('power cut', host);
  await host.cutPower();
  return async () => {
    if (host.machine === null) await host.switchOn();
    end();
  };
}

async function rebootWithoutAgent({ operator, host }: Strike): Promise<Mend> {
  const switchOn = await switchOff(operator, host);
  // A masked unit could not be started by an advised command.
  const link = host.stored(`etc/systemd/system/multi-user.target.wants/${agent}.service`);
  rmSync(link);
  await switchOn();
  symlinkSync(
    `/lib/systemd/system/${agent}.service`,
    host.path(`etc/systemd/system/multi-user.target.wants/${agent}.service`),
  );
  return onSameBoot(host, () => host.must(`systemctl start ${agent}`));
}

const faults: Readonly<Record<FaultKind, (strike: Strike) => Promise<Mend>>> = {
  'kill agent': ({ host }) =>
    scripted(host, `systemctl kill --signal=KILL ${agent} || true`, `systemctl start ${agent}`),
  'stop agent': ({ host }) => scripted(host, `systemctl stop ${agent}`, `systemctl start ${agent}`),
  // The watchdog of systemd ends it after 30 s.
  'freeze agent': ({ host }) =>
    scripted(host, `systemctl kill --signal=STOP ${agent} || true`, `systemctl kill --signal=CONT ${agent} || true`),
  'kill tree': ({ host }) =>
    scripted(
      host,
      'systemctl kill --kill-whom=main --signal=KILL lithos-tree; systemctl stop lithos-tree',
      'systemctl start lithos-tree',
    ),
  async 'damaged schedule'({ host, end }) {
    await host.must(`systemctl stop ${agent}`);
    truncateSync(host.path('var/lib/verwalter/schedule/schedule.json'), 100);
    await host.must(`systemctl start ${agent}`);
    end();
    return async () => {};
  },
  'reboot without agent': rebootWithoutAgent,
  'blocked tunnel': ({ host }) =>
    filter(host, 'blocked', `${dropping('prerouting', '')}\n${dropping('postrouting', '')}`),
  'one-way tunnel': ({ host, peer }) => filter(host, 'oneway', dropping('prerouting', `ip saddr ${peer.ip}`)),
  'forward rule': ({ host }) =>
    filter(host, 'own', 'chain forward { type filter hook forward priority 0; policy accept; reject; }'),
  async 'pulled cable'({ host }) {
    host.plug(false);
    return onSameBoot(host, () => host.plug(true));
  },
  async 'power cut'({ host }) {
    await host.cutPower();
    return async () => host.machine === null && host.switchOn();
  },
  'freeze nginx': (strike) => freeze(strike, 'nginx', 'pgrep -x nginx'),
  'freeze wireguard': (strike) => freeze(strike, 'wireguard-go', mainPidOf('stellwerk-tunnel')),
  'freeze keeper': (strike) => freeze(strike, 'keeper', `${wakeKeeper}; ${mainPidOf('stellwerk-keeper')}`),
  'many streams': holdStreams,
};

/** Nothing else can happen to a host during these. */
export const takesHost: readonly FaultKind[] = ['power cut', 'reboot without agent'];

export async function injectFault(operator: Operator, kind: FaultKind, host: SoakHost, pick: number): Promise<Mend> {
  const peer = kind === 'one-way tunnel' ? operator.other(host, pick) : host;
  const end = operator.begin(kind, host, peer);
  const mend = await faults[kind]({ operator, host, peer, end }).catch((error) => {
    end();
    throw error;
  });
  return () => mend().finally(end);
}
