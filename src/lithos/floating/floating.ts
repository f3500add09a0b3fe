// Keeps keepalived equal to the table of floating addresses. Without addresses, there is no timer and no process.

import { existsSync, rmSync } from 'node:fs';
import { networkInterfaces } from 'node:os';
import { join } from 'node:path';
import { joinAddr, splitAddr } from '../../base/address.ts';
import { findProgram } from '../../base/find-program.ts';
import { repeater } from '../../base/repeater.ts';
import { writeDurably } from '../../base/replace-file.ts';
import type { MasterConfig } from '../config/master-config.ts';
import { readIfThere } from '../instance/state-dirs.ts';
import { answeredByOthers } from '../machine/answers.ts';
import { BadRequest } from '../tree/bad-request.ts';
import type { Admission } from './admission.ts';
import {
  type FloatingObstacle,
  type FloatingStatus,
  type FloatingTable,
  floatingFolder,
  type VrrpCount,
  type VrrpProbe,
} from './api.ts';
import { keepalivedConfig } from './config.ts';
import { keepalivedIn } from './keepalived.ts';
import { linkAround, linkOf } from './links.ts';
import { floatingFile } from './stored.ts';
import { strangerWatch, vrrpProber } from './vrrp.ts';

export interface Floating {
  put(table: FloatingTable): void;
  status(): FloatingStatus;
  probe(probe: VrrpProbe): VrrpCount;
  /** Where visitors reach the router, as `IP:PORT`. */
  addrs(): readonly string[];
  /** Hands the addresses over before the router stops. The stored table applies again to the next tree. */
  shutdown(): void;
  close(): void;
}

/** Until then, a keepalived that was killed leaves its addresses on two hosts. */
const watchMs = 2_000;

export function floatingAddresses(
  master: Pick<MasterConfig, 'path' | 'runtimeDir'>,
  warn: (message: string) => void,
  admission: () => Admission,
): Floating {
  const folder = floatingFolder(master.path);
  const [file, hook] = [join(folder, 'table.json'), join(folder, 'hook')];
  const keepalived = keepalivedIn(join(master.runtimeDir, 'floating'));
  const [prober, watch] = [vrrpProber(), strangerWatch()];
  // A backup has the file too, and the host of a drill must not take the address of the original.
  const machine = readIfThere('/etc/machine-id')?.trim() ?? '';
  let table = storedTable(file, machine, warn);
  let stored = table;
  /** Without a table, a running keepalived continues until the agent has sent one. */
  let isKnown = table !== null;
  let routed: readonly string[] = [];
  let unstored = '';
  let isShutDown = false;
  let placed: FloatingObstacle | null = null;

  function lack(): FloatingObstacle | null {
    if (findProgram('keepalived') === null) return { kind: 'no-keepalived', text: 'keepalived is not installed' };
    return existsSync(folder) ? null : { kind: 'not-set-up', text: 'it is not set up for floating addresses' };
  }

  async function apply(wanted: FloatingTable): Promise<void> {
    const interfaces = networkInterfaces();
    const link = linkOf(interfaces, wanted.own);
    placed = link === null ? { kind: 'no-interface', text: `no interface has its address ${wanted.own}` } : null;
    if (link === null) return keepalived.stop();
    const around = wanted.addresses.map(({ ip }) => [ip, linkAround(interfaces, ip)] as const);
    routed = around.flatMap(([ip, found]) => (found === null ? ip : []));
    // Linux accepts a routed address on any interface.
    const links = new Map(around.map(([ip, found]) => [ip, found ?? link]));
    const placement = { link, links, routed, script: keepalived.script(), hook, hasHook: existsSync(hook) };
    const config = keepalivedConfig(wanted, placement);
    await keepalived.run(findProgram('keepalived') ?? '', config);
  }

  function addrsOf({ addresses, port }: FloatingTable): readonly string[] {
    return port === null ? [] : addresses.map(({ ip }) => joinAddr(ip, port));
  }

  /** Null: this host competes for none of the addresses. */
  async function admittedOf(wanted: FloatingTable): Promise<FloatingTable | null> {
    const rule = admission();
    if (rule !== 'unanswered') return rule === 'all' ? wanted : null;
    const taken = (await answeredByOthers(addrsOf(wanted))).map((addr) => splitAddr(addr)?.host);
    const addresses = wanted.addresses.filter(({ ip }) => !taken.includes(ip));
    return addresses.length === 0 ? null : { ...wanted, addresses };
  }

  async function store(wanted: FloatingTable | null): Promise<void> {
    if (wanted === stored || !existsSync(folder)) return;
    if (wanted === null) rmSync(file, { force: true });
    else await writeDurably(file, floatingFile.text({ machine, ...wanted }), 0o600);
    stored = wanted;
  }

  const loop = repeater(
    async () => {
      const wanted = table;
      const admitted = wanted === null || isShutDown ? null : await admittedOf(wanted);
      placed = null;
      watch.follow(lack() === null ? wanted : null);
      if (admitted === null || isShutDown || lack() !== null) await keepalived.stop();
      else await apply(admitted);
      // A full disk must not keep the host from taking an address.
      await store(wanted).catch(({ message }: Error) => {
        if (message !== unstored) warn(`after a boot, floating addresses will wait for the agent: ${message}`);
        unstored = message;
      });
      return wanted === null ? null : watchMs;
    },
    (problem) => warn(`floating addresses: ${problem}`),
  );
  if (isKnown) loop.wake();

  return {
    put(given) {
      const next = given.addresses.length === 0 ? null : given;
      if (isKnown && JSON.stringify(next) === JSON.stringify(table)) return;
      [table, isKnown] = [next, true];
      loop.wake();
    },
    status() {
      const failure = loop.problem();
      const hookResults = (table?.addresses ?? []).flatMap(({ ip }) => {
        const result = keepalived.hookResult(ip);
        return result === null ? [] : [[ip, result || null]];
      });
      return {
        obstacle: lack() ?? placed ?? (failure === null ? null : { kind: 'failed', text: failure }),
        hasHook: existsSync(hook),
        routed,
        hookResults: Object.fromEntries(hookResults),
        hasTable: table !== null,
        strangers: watch.strangers(),
      };
    },
    probe(probe) {
      if (!existsSync(folder)) throw new BadRequest('this host is not set up for floating addresses', 409);
      return prober(probe);
    },
    addrs: () => (table === null ? [] : addrsOf(table)),
    shutdown() {
      isShutDown = true;
      loop.wake();
    },
    close: loop.stop,
  };
}

function storedTable(file: string, own: string, warn: (message: string) => void): FloatingTable | null {
  const stored = floatingFile.read(file, warn);
  if (stored === null) return null;
  const { machine, ...table } = stored;
  return machine === own ? table : null;
}
