// Divides the connections of the router among the apps. The unit is an open request, which takes two connections: one
// from the client, and one to the program.
import { cpus, totalmem } from 'node:os';
import { stickyAddresses } from '../../lithos/doors/api.ts';
import { readIfThere } from '../../lithos/instance/state-dirs.ts';

export interface HostResources {
  readonly processors: number;
  readonly memoryBytes: number;
  /** The size of net.ipv4.ip_local_port_range. */
  readonly sourcePorts: number;
}

/** `machine.router.limits` of templates. */
export type RouterLimits = {
  readonly workers: number;
  readonly worker_connections: number;
  /** The open requests of one app. */
  readonly app: number;
  /** Those of all programs together. */
  readonly shared: number;
  /** Those of each door beyond the two limits, in each worker. */
  readonly reserve: number;
  /** The part of `reserve` for each sticky address. */
  readonly sticky_reserve: number;
};

/** Of each process of nginx. Only a restart could change it. */
export const openFiles = 16_384;
/** nginx closes idle connections when it runs out of these, but not when it runs out of files. */
const maxConnections = (openFiles * 7) / 8;
/** An app can hold this many static downloads or HTTP/2 streams for each processor. */
const appRequests = 8_192;
/** One of several apps may take this part of the capacity. */
const appPart = 4 / 7;
/** Without TLS, and including the kernel's share. */
const idleStreamBytes = 24 * 1024;
/** The memory that the limit of an app allows for each request. */
const requestBytes = 32 * 1024;
/** nginx counts in 16 bits. */
const maxLimit = 65_535;
/** Even a host with one app keeps reserves for this many, so that the next deployments do not shrink them. */
const minDoors = 4;
const minReserve = 4;

export function hostResources(): HostResources {
  const range = readIfThere('/proc/sys/net/ipv4/ip_local_port_range') ?? '32768 60999';
  const [first = 0, last = 0] = range.split(/\s+/).map(Number);
  return { processors: Math.max(1, cpus().length), memoryBytes: totalmem(), sourcePorts: last - first + 1 };
}

/**
 * All apps together may take 11/16 of the capacity, and so may a lone one. The reserves have 3/16. The rest is for
 * connections without a request, and for workers that get more than their share.
 */
export function routerLimits(
  { processors, memoryBytes, sourcePorts }: HostResources,
  doors: number,
  apps: number,
): RouterLimits {
  const wanted = Math.min(processors * appRequests, memoryBytes / 2 / requestBytes);
  // Each address of a door has all source ports. The search for one of the last would slow the worker down.
  const perAddress = (sourcePorts * 7) / 8;
  const ofOne = Math.min(wanted, 2 * perAddress, maxLimit);
  // A worker has too few files for the requests of a processor and the reserves, and a reload can only add workers.
  const workers = Math.max(processors, Math.ceil(Math.round(ofOne / appPart) / (maxConnections / 2)));
  const capacity = Math.min((workers * maxConnections) / 2, wanted / appPart);
  const shared = Math.min((capacity * 11) / 16, maxLimit);
  const ofApp = apps <= 1 ? shared : ofOne;
  // The router has no memory limit, so the kernel would kill other programs first.
  const withReserves = Math.min((capacity * 7) / 8, memoryBytes / 2 / idleStreamBytes);
  const reserve = Math.min((withReserves - shared) / Math.max(doors, minDoors), perAddress);
  const ofWorker = Math.max(minReserve, Math.floor(reserve / workers));
  return {
    workers,
    worker_connections: Math.min(maxConnections, Math.max(openFiles / 2, Math.ceil((2 * capacity) / workers))),
    app: Math.floor(Math.min(ofApp, 2 * perAddress, shared)),
    shared: Math.floor(shared),
    reserve: ofWorker,
    sticky_reserve: Math.ceil(ofWorker / stickyAddresses.length),
  };
}
