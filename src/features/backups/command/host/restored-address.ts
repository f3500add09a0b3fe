// Gives the restored options of the agent an address that this machine has.
import { isIP } from 'node:net';
import { isLoopback, isWildcard } from '../../../../base/address.ts';
import { decodeText } from '../../../../base/decode-text.ts';
import { withOptions } from '../../../../cli/host/setup/options-text.ts';
import { checkedAddress, findPlacement, lacksAddress } from '../../../../cli/host/setup/own-place.ts';
import { type Placement, placementText } from '../../../../cli/host/setup/placement.ts';
import { hasAddress } from '../../../../lithos/machine/present.ts';
import { agentConfigFile, agentOptions, isMachineOf } from '../../state/host.ts';
import { isBelow } from '../../state/manifest.ts';
import type { Plan } from '../../state/plan.ts';
import type { CheckedBackup } from '../../state/read.ts';

export function replacesAgentConfig({ places }: Plan): boolean {
  return places.some(({ to }) => isBelow(agentConfigFile, to));
}

/** Null: the options name no single address that other hosts can reach. */
function placementIn({ host, advertise }: Readonly<Record<string, unknown>>): Placement | null {
  if (typeof host !== 'string' || isIP(host) === 0 || isWildcard(host) || isLoopback(host)) return null;
  return { host, advertise: typeof advertise === 'string' ? advertise : null };
}

/** The saved verwalter.yaml with the new address, and the line that announces it. Null: the address stays. */
export async function withOwnAddress(
  backup: CheckedBackup,
  plan: Plan,
  address: string | undefined,
): Promise<{ readonly text: string; readonly note: string } | null> {
  const given = checkedAddress(address);
  if (backup.agentConfig.length === 0 || !replacesAgentConfig(plan)) {
    if (given === undefined) return null;
    throw new Error(
      `--address has no effect, because ${agentConfigFile} is not restored. Use: stellwerk setup --address ${given}`,
    );
  }
  const text = decodeText(backup.agentConfig);
  if (given === undefined && !lacksAddress(String(agentOptions('/', text).host))) return null;
  const present = placementIn(agentOptions('/'));
  // The same machine may lack its address only for the moment.
  const kept = present !== null && (isMachineOf('/', backup) || hasAddress(present.host)) ? present : null;
  const placement = await findPlacement(given, kept, null);
  return { text: withOptions(text, { ...placement }), note: placementText(placement, given === undefined) };
}
