import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { isIP } from 'node:net';
import { networkInterfaces } from 'node:os';
import { isWildcard } from '../../../base/address.ts';
import { lastingAddresses, systemAddresses } from '../../../cluster/own-addresses.ts';
import { plainIp } from '../../../cluster/wire/ips.ts';
import { hasAddress } from '../../../lithos/machine/present.ts';
import { candidates } from './addresses.ts';
import { askAddress } from './ask.ts';
import { addressProblem, choosePlacement, type JoinPath, type Placement } from './placement.ts';

/** Returns the value of --address in the notation of the kernel. Throws if it cannot be the address of this host. */
export function checkedAddress(text: string | undefined): string | undefined {
  if (text === undefined) return undefined;
  const bare = text.replace(/^\[(.*)\]$/, '$1');
  const address = bare.includes('%') ? bare : plainIp(bare);
  const networks = Object.entries(networkInterfaces())
    .flatMap(([name, list]) => (name.startsWith('lithos') ? [] : (list ?? [])))
    .map(({ address: ip, cidr }) => ({ ip, bits: Number(cidr?.split('/')[1] ?? (isIP(ip) === 6 ? 128 : 32)) }));
  const problem = addressProblem(address, networks);
  if (problem === null) return address;
  const usable = candidates(lastingAddresses()).map(({ ip }) => ip);
  throw new Error(`--address ${text}: ${problem}. The addresses of this host: ${usable.join(', ')}`);
}

/** Whether the option `host` of the agent is a single address that this machine lacks. */
export function lacksAddress(host: string): boolean {
  return isIP(host) !== 0 && !isWildcard(host) && !hasAddress(host);
}

/** Decides where the agent listens, and asks the user if several addresses are possible. */
export async function findPlacement(
  given: string | undefined,
  configured: Placement | null,
  path: JoinPath | null,
): Promise<Placement> {
  const own = systemAddresses().map(({ ip }) => ip);
  const lasting = path === null ? null : { ...path, ownIp: lastingInstead(path.ownIp) };
  const { host, advertise } = choosePlacement({ given, configured, own, path: lasting });
  return { host: host ?? (advertise === null ? await chooseAddress() : await sourceFor(advertise)), advertise };
}

/** The kernel prefers a temporary address as the source of a connection. */
function lastingInstead(ip: string): string {
  const lasting = lastingAddresses();
  if (lasting.some((each) => each.ip === ip)) return ip;
  const name = systemAddresses().find((each) => each.ip === ip)?.interface;
  const alike = candidates(lasting.filter((each) => each.interface === name && isIP(each.ip) === 6));
  return (alike.find((each) => each.ip.slice(0, 2) === ip.slice(0, 2)) ?? alike[0])?.ip ?? ip;
}

async function chooseAddress(): Promise<string> {
  const all = candidates(lastingAddresses());
  const [only] = all;
  if (only === undefined) {
    throw new Error('this host has no address in a network. Connect it, then run the same command again');
  }
  return all.length > 1 ? askAddress(all) : only.ip;
}

/** The local address that the kernel uses towards the NAT. Connecting a UDP socket sends nothing. */
async function sourceFor(outside: string): Promise<string> {
  const socket = createSocket(isIP(outside) === 6 ? 'udp6' : 'udp4');
  try {
    socket.connect(9, outside);
    await once(socket, 'connect');
    return lastingInstead(socket.address().address);
  } catch {
    throw new Error(`--address ${outside}: no interface has it, and this host has no route to it, as a NAT would need`);
  } finally {
    socket.close();
  }
}
