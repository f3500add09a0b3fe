// Finds out whether other machines are there. One of two hosts that has booted alone may serve; one among others must ask them.
import { connect } from 'node:net';
import { splitAddr } from '../../base/address.ts';
import { testConnection } from '../paths/echo.ts';
import { hasAddress } from './present.ts';
import type { MachineRecord } from './record.ts';

/** `refused` also shows a running machine. Null: nothing answers at this `IP:PORT`. */
export async function answerAt(addr: string): Promise<'open' | 'refused' | null> {
  const place = splitAddr(addr);
  const result = place && (await testConnection(connect({ host: place.host, port: place.port }), 'connect'));
  return result === 'open' || result === 'refused' ? result : null;
}

/** Those at which another machine answers. */
export async function answeredByOthers(addrs: readonly string[]): Promise<readonly string[]> {
  const foreign = addrs.filter((addr) => !hasAddress(splitAddr(addr)?.host ?? ''));
  const answers = await Promise.all(foreign.map(answerAt));
  return foreign.filter((_, index) => answers[index] !== null);
}

/** Why the volumes of this host may be in use elsewhere, as a clause, or null. `floating` are the floating addresses with the port of the router. */
export async function companyOf(record: MachineRecord | null, floating: readonly string[]): Promise<string | null> {
  // Two other hosts are a majority without this one, and may have removed it or continued its volumes.
  if ((record?.members?.length ?? 0) >= 2) return 'the other hosts of its cluster may have continued without it';
  const [[member], [address]] = await Promise.all([
    answeredByOthers(record?.members ?? []),
    answeredByOthers(floating),
  ]);
  if (member !== undefined) return `this host reaches another one at ${splitAddr(member)?.host}`;
  return address === undefined ? null : `another machine answers at the floating address ${splitAddr(address)?.host}`;
}
