import * as v from 'valibot';
import { splitAddr } from '../base/address.ts';
import { orNull } from '../base/lenient.ts';
import { whole } from '../base/schema.ts';
import { isNodeId } from './wire/bounds.ts';

/** Enough to find the other nodes. */
export const maxPeers = 1_000;

const addr = v.pipe(
  v.string(),
  v.check((text) => splitAddr(text) !== null, 'is not IP:PORT'),
);

/** peers.json. The addresses are what finds the cluster again, so no other field makes the file unusable. */
export const peersSchema = v.object({
  ip_addresses: v.pipe(v.array(addr), v.maxLength(maxPeers)),
  nodes: v.fallback(whole(), 0),
  ids: orNull(v.array(v.pipe(v.string(), v.check(isNodeId)))),
});
