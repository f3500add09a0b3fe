// The network of a task. slirp4netns(1) makes its connections from the host, and nf_tables decides which.

import { closeSync, existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { floatingFolder } from '../../../lithos/floating/api.ts';
import { floatingFile } from '../../../lithos/floating/stored.ts';
import { nftTable } from '../../../lithos/netlink/nft-table.ts';
import { openNetlinkIn } from '../../../lithos/netlink/socket.ts';
import { containerAddon, must } from '../../../native/container.ts';
import type { TaskOrder } from '../task.ts';
import { localNetworksIn, rulesOf, taskNetwork, verdictsOf } from './filter.ts';
import { systemProgram } from './lack.ts';
import { type ConnectionLimits, connectionLimits } from './limits.ts';
import { type Account, helperSpec, idMapsOf, noNamespaces, openPipe } from './processes.ts';

const [readyFd, netFd] = [3, 4];

/** A floating address may move to this host while the task runs. */
function floatingAddresses(): readonly string[] {
  const file = join(floatingFolder('/etc/lithos/master.yaml'), 'table.json');
  if (!existsSync(file)) return [];
  return floatingFile.parse(readFileSync(file)).addresses.map(({ ip }) => ip);
}

function trackingTableSize(): number | null {
  const file = '/proc/sys/net/netfilter/nf_conntrack_max';
  // The kernel takes 0 as no limit.
  return (existsSync(file) && Number(readFileSync(file, 'utf8'))) || null;
}

function writeFilter(net: number, network: NonNullable<TaskOrder['network']>, limits: ConnectionLimits): void {
  const own = [...localNetworksIn(readFileSync('/proc/net/fib_trie', 'utf8')), ...floatingAddresses()];
  const { output, refuse, admit } = rulesOf(verdictsOf(network, own), limits);
  const unused = (name: string) => ({ name, size: 1, timeoutMs: 1000 });
  // The socket stays open, because closing it waits for the kernel's readers of the table.
  nftTable(openNetlinkIn('netfilter', net), 'builder').apply({
    chains: [
      { name: 'refuse', rules: refuse },
      { name: 'admit', rules: admit },
      { name: 'output', hook: { type: 'filter', at: 'output', priority: 0 }, rules: output },
    ],
    ...{ sets: {}, counts: unused('counts'), destinationCounts: unused('destinations') },
  });
}

/**
 * Returns the descriptor of the namespace. It belongs to a user namespace in which the task is not, so the task can change
 * neither filter nor interface. slirp4netns ends with the unit. Needs root.
 */
export async function openNetwork(
  network: NonNullable<TaskOrder['network']>,
  account: Account,
  cgroups: readonly string[],
): Promise<number> {
  if (!existsSync('/dev/net/tun')) throw new Error('/dev/net/tun is missing; run there: modprobe tun');
  const addon = containerAddon();
  const { uidMap, gidMap } = idMapsOf(account);
  const maps = { uidMap: uidMap.slice(0, 1), gidMap: gidMap.slice(0, 1) };
  const { user, net } = must(addon.makeNamespaces({ namespaces: { ...noNamespaces, user: true, net: true }, ...maps }));
  if (user === undefined || net === undefined) throw new Error('the kernel has created no network namespace');
  const limits = connectionLimits(trackingTableSize());
  writeFilter(net, network, limits);
  const [ready, said] = [openPipe('read'), openPipe('read')];
  const argv = [
    ...[systemProgram('slirp4netns') ?? '/usr/bin/slirp4netns', '--configure', '--mtu=65520', `--cidr=${taskNetwork}`],
    ...['--disable-host-loopback', '--enable-sandbox', '--enable-seccomp', `--ready-fd=${readyFd}`],
    ...['--netns-type=path', `/proc/self/fd/${netFd}`, 'tap0'],
  ];
  const passedFds = [
    { from: ready.other, to: readyFd },
    { from: net, to: netFd },
  ];
  const keepCapabilities = ['SYS_ADMIN', 'NET_ADMIN', 'NET_BIND_SERVICE', 'SETPCAP'];
  const spec = helperSpec({
    ...{ argv, stdio: [-1, -1, said.other], join: { user }, passedFds },
    ...{ keepCapabilities, cgroups, rlimits: { nofile: limits.open } },
  });
  must(addon.start(spec));
  for (const fd of [ready.other, said.other, user]) closeSync(fd);
  const isReady = await new Promise((resolve) => ready.own.on('data', resolve).on('close', () => resolve(false)));
  if (isReady === false) throw new Error(`slirp4netns: ${(await text(said.own)).trim().replaceAll('\n', '; ')}`);
  said.own.resume();
  return net;
}
