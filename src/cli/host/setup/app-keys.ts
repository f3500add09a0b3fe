import type { AppsOffer } from '../../../agent/invitations/welcome.ts';
import { type AppKeys, keyFileOf, keyNames, newAppKeys } from '../../../apps/setup/keys.ts';
import { publicLineOf } from '../../../ssh/private-key.ts';

/** What another host of the cluster has. */
export interface PeerOffer extends AppsOffer {
  readonly host: string;
}

/** Takes each key from the first source that has it. Creates keys only if no other host is set up for apps. */
export function chooseKeys(
  sources: readonly Partial<AppKeys>[],
  peer: PeerOffer | undefined,
  configDir: string,
): AppKeys {
  const all = [...sources, peer?.keys ?? newAppKeys()];
  const choose = (name: keyof AppKeys): string => {
    const key = all.find((each) => each[name] !== undefined)?.[name];
    if (key !== undefined) return key;
    throw new Error(
      `the agent of ${peer?.host} cannot read ${keyFileOf(configDir, name)}. Copy that file to this host with mode 600, then run the same command again`,
    );
  };
  return { secrets: choose('secrets'), deploy: choose('deploy') };
}

/** Hosts create different keys if apps are added on both at the same moment, or while they are separated. */
export function refuseOtherKeys(own: AppKeys, peers: readonly PeerOffer[]): void {
  for (const { host, keys } of peers) {
    const name = keyNames.find((each) => publicLineOf(keys[each] ?? own[each], host) !== publicLineOf(own[each], each));
    if (name === undefined) continue;
    throw new Error(
      `${host} has another ${name}.key than this host. Choose the host whose keys stay, and run on the others: stellwerk setup --join HOST`,
    );
  }
}
