// Asks a member what depends on its public address, before `setup` moves it into a private network.
import type { Host } from './login.ts';
import { jsonIn } from './status.ts';

export interface AddressUses {
  /** The answers of `sites list` and `ingress list`. Null: the host cannot tell. */
  readonly sites: Readonly<Record<string, unknown>> | null;
  readonly ingress: Readonly<Record<string, unknown>> | null;
  /** Its options name an address in a way that setup does not write. */
  readonly isSetByHand: boolean;
}

const setByHand = `grep -Eqs -e '^[^#]*--(host|advertise)' /etc/default/stellwerk-agent ||
grep -Eqs '^host: *.?(0\\.0\\.0\\.0|::)([^0-9a-f]|$)' /etc/verwalter/verwalter.yaml`;

export async function addressUses({ shell }: Host): Promise<AddressUses> {
  return {
    sites: jsonIn((await shell.run('stellwerk sites list --json')).output),
    ingress: jsonIn((await shell.run('stellwerk ingress list --json')).output),
    isSetByHand: (await shell.run(setByHand)).code === 0,
  };
}

/** Why the host must keep its address, as a clause. Null: it may move. */
export function tieOf({ sites, ingress, isSetByHand }: AddressUses, isBehindNat: boolean): string | null {
  const providers = ingress?.providers;
  if (sites?.name === undefined || !Array.isArray(providers)) return 'it does not tell what depends on that address';
  if (isSetByHand) return 'you have set that in the options of its agent';
  if ((sites.byOptions ?? sites.name) !== null) return 'linked sites may connect to it there';
  // No interface has the public address, so DNS knows it only as the address in the cluster.
  return isBehindNat && providers.length > 0 ? 'DNS takes the address of its router from there' : null;
}
