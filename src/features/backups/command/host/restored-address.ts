// Gives the restored options of the agent an address that this machine has.
import { writeFileSync } from 'node:fs';
import { isIP } from 'node:net';
import { isLoopback, isWildcard } from '../../../../base/address.ts';
import { readTextFile } from '../../../../base/text-file.ts';
import { withOptions } from '../../../../cli/host/setup/options-text.ts';
import { findPlacement } from '../../../../cli/host/setup/own-place.ts';
import { type Placement, placementText } from '../../../../cli/host/setup/placement.ts';
import { hasAddress } from '../../../../lithos/machine/present.ts';
import { agentOptions } from '../../state/host.ts';

/** Null: the options name no single address that other hosts can reach. */
function placementIn({ host, advertise }: Readonly<Record<string, unknown>>): Placement | null {
  if (typeof host !== 'string' || isIP(host) === 0 || isWildcard(host) || isLoopback(host)) return null;
  return { host, advertise: typeof advertise === 'string' ? advertise : null };
}

/** `given` is the value of --address. Returns the line that announces a change, or null. */
export async function adaptAddress(
  file: string,
  given: string | undefined,
  isSameMachine: boolean,
): Promise<string | null> {
  const [saved, present] = [placementIn(agentOptions('/', file)), placementIn(agentOptions('/'))];
  if (given === undefined && (saved === null || hasAddress(saved.host))) return null;
  // The same machine may lack its address only for the moment.
  const kept = present !== null && (isSameMachine || hasAddress(present.host)) ? present : null;
  const placement = await findPlacement(given, kept, null);
  writeFileSync(file, withOptions(readTextFile(file), { ...placement }), { flush: true });
  return placementText(placement, given === undefined);
}
