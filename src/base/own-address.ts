import { networkInterfaces } from 'node:os';
import { isLoopback } from './address.ts';

/** Whether a connection from this address has not left the host. */
export function isOwnAddress(ip: string): boolean {
  if (isLoopback(ip)) return true;
  return Object.values(networkInterfaces()).some((list) => list?.some(({ address }) => address === ip));
}
