// Keeps the WireGuard interface equal to the door table. The interface works without a tree.
import { spawnSync } from 'node:child_process';
import { mkdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { replaceFile } from '../../base/replace-file.ts';
import { servicePid } from '../daemons/services.ts';
import { readThread } from '../daemons/threads.ts';
import { readIfThere } from '../instance/state-dirs.ts';
import { createLink, findLink, type Link, removeLink, setLink, setOnlyAddress } from '../netlink/links.ts';
import { type TunnelStatus, type TunnelTable, tunnelInterface, tunnelNetwork } from './api.ts';
import { isTunnelKey, publicKeyOf } from './keys.ts';
import { networkConflict } from './obstacles.ts';
import { configText, keysInSession, silentPeers } from './wg.ts';

export interface TunnelOptions {
  readonly keyFile: string;
  /** Why the key may belong to another machine, or null. The peers would send to whichever has used it last. */
  readonly doubt: () => string | null;
  /** It exists only while wg(8) reads it. */
  readonly configFile: string;
  /** An earlier tree may have created the interface. */
  readonly mayExist: boolean;
  readonly warn: (message: string) => void;
}

export interface Tunnel {
  /**
   * Applies what has changed, also if another program has replaced the interface. Without a table, it removes the interface.
   * Never throws, because containers of this host work without a tunnel.
   */
  apply(table: TunnelTable | undefined, mtu: number): void;
  /** Asks for the handshakes if that is due. Nobody waits for those of `lost`. */
  observe(lost: readonly string[]): void;
  status(): TunnelStatus | undefined;
}

/** The only folder in which the AppArmor profile of Ubuntu 25.04 and later lets wg(8) open files. */
const confinedFolder = '/etc/wireguard';
const wgTimeoutMs = 5_000;
/** Each call of wg(8) costs a process. */
const pausesMs = { afterFailure: 3_000, whileSilent: 2_000, atRest: 60_000 } as const;

export function hostTunnel({ keyFile, doubt, configFile, mayExist, warn }: TunnelOptions): Tunnel {
  let table: TunnelTable | undefined;
  let exists = mayExist;
  let keys: { readonly secret: string; readonly key: string } | null = null;
  let applied = '';
  let failure: { readonly message: string; readonly wish: string; readonly againAtMs: number } | null = null;
  let inSession: ReadonlySet<string> = new Set();
  let observedAtMs = Number.NEGATIVE_INFINITY;

  function readKey(): string {
    const secret = readIfThere(keyFile)?.trim();
    if (secret === undefined || !isTunnelKey(secret)) {
      keys = null;
      const fix = secret === undefined ? 'is missing: run' : 'is not a key of WireGuard: delete it and run';
      throw new Error(`${keyFile} ${fix} stellwerk setup`);
    }
    if (keys?.secret !== secret) keys = { secret, key: publicKeyOf(secret) };
    return secret;
  }

  function configure(wanted: TunnelTable, mtu: number): void {
    const refusal = doubt();
    if (refusal !== null) throw new Error(refusal);
    const text = configText(readKey(), wanted);
    exists = true;
    const link = findLink(tunnelInterface) ?? createInterface();
    const state = `${link.index} ${wanted.address} ${text}`;
    if (state === applied && link.isUp && link.mtu === mtu) return;
    const conflict = networkConflict();
    if (conflict !== null) throw new Error(conflict);
    if (state !== applied) syncConfig(text);
    setOnlyAddress(tunnelInterface, wanted.address, Number(tunnelNetwork.split('/')[1]));
    setLink(tunnelInterface, { mtu });
    applied = state;
  }

  function syncConfig(text: string): void {
    try {
      syncThrough(configFile, text);
    } catch (error) {
      if (!(error as Error).message.includes('fopen: Permission denied')) throw error;
      mkdirSync(confinedFolder, { mode: 0o700, recursive: true });
      syncThrough(join(confinedFolder, `.stellwerk-${process.pid}`), text);
    }
  }

  function remove(): void {
    if (exists) removeLink(tunnelInterface);
    [exists, applied, inSession] = [false, '', new Set()];
  }

  return {
    apply(wanted, mtu) {
      table = wanted;
      const wish = JSON.stringify(wanted) ?? '';
      if (failure?.wish === wish && performance.now() < failure.againAtMs) return;
      try {
        if (wanted === undefined) remove();
        else configure(wanted, mtu);
        failure = null;
      } catch (error) {
        const { message } = error as Error;
        if (message !== failure?.message) warn(message);
        failure = { message, wish, againAtMs: performance.now() + pausesMs.afterFailure };
        inSession = new Set();
      }
    },
    observe(lost) {
      if (table === undefined || table.peers.length === 0 || failure !== null) return;
      const isWaiting = silentPeers(table.peers, inSession).some((address) => !lost.includes(address));
      if (performance.now() - observedAtMs < (isWaiting ? pausesMs.whileSilent : pausesMs.atRest)) return;
      try {
        inSession = keysInSession(wg('show', tunnelInterface, 'latest-handshakes'), Date.now());
      } catch (error) {
        warn((error as Error).message);
      }
      observedAtMs = performance.now();
    },
    status: () =>
      table && {
        key: keys?.key ?? null,
        problem: failure?.message ?? null,
        silent: silentPeers(table.peers, inSession),
      },
  };
}

function syncThrough(file: string, text: string): void {
  replaceFile(file, text, { mode: 0o600, durable: false });
  try {
    wg('syncconf', tunnelInterface, file);
  } finally {
    rmSync(file, { force: true });
  }
}

/** Waits for it, because the rules that are written next rely on the tunnel. */
function wg(...words: readonly string[]): string {
  // The wait would block the tree, and with it the restart.
  const pid = servicePid('tunnel');
  if (pid !== null && readThread(pid)?.state === 'stopped') throw new Error('wireguard-go is stopped');
  const { status, stdout, stderr, error } = spawnSync('wg', words, { encoding: 'utf8', timeout: wgTimeoutMs });
  if (status === 0) return stdout;
  if ((error as NodeJS.ErrnoException | undefined)?.code === 'ENOENT')
    throw new Error('wg is not installed: apt-get install wireguard-tools');
  throw new Error(`wg ${words.slice(0, 2).join(' ')}: ${error?.message ?? stderr.trim()}`);
}

function createInterface(): Link {
  createLink(tunnelInterface, 'wireguard');
  const link = findLink(tunnelInterface);
  if (link !== null) return link;
  throw new Error(
    'the kernel has no WireGuard, and wireguard-go does not run: apt-get install wireguard-go && stellwerk setup',
  );
}
