// Reads what tells this machine from its copies.
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { networkInterfaces } from 'node:os';
import { isLoopback } from '../../base/address.ts';
import type { Machine } from './record.ts';

const links = '/sys/class/net';
/** Tunnels have the first, and boards without a UUID one of the others. */
const placeholder = /^(?:[0:]*|[0f-]*|03000200-0400-0500-0006-000700080009)$/;

function textOf(path: string): string {
  try {
    return readFileSync(path, 'utf8').trim().toLowerCase();
  } catch {
    return '';
  }
}

/** All containers of a machine see the UUID of its board. */
function boardId(): string {
  return existsSync('/run/systemd/container') ? '' : textOf('/sys/class/dmi/id/product_uuid');
}

function addresses() {
  return Object.values(networkInterfaces()).flatMap((all) => all ?? []);
}

export function hasAddress(ip: string): boolean {
  return isLoopback(ip) || addresses().some(({ address }) => address === ip);
}

/** Bridges of containers have MAC addresses that are stored on the disk, so only the interface with this address counts. */
export function hardwareAt(ip: string | null): readonly string[] {
  const mac = addresses().find(({ address }) => address === ip)?.mac ?? '';
  return [mac, boardId()].filter((each) => !placeholder.test(each));
}

export function presentMachine(): Machine {
  // Only /sys lists an interface that has no address yet.
  const listed = existsSync(links) ? readdirSync(links).map((name) => textOf(`${links}/${name}/address`)) : [];
  return {
    machineId: textOf('/etc/machine-id'),
    hasAddress,
    hardware: [...addresses().map(({ mac }) => mac), ...listed, boardId()],
  };
}
