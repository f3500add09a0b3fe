import { isIP } from 'node:net';
import { type Choices, choicesIn, readChoices } from '../../apps/setup/choices.ts';
import { readHostSettings } from '../../apps/setup/host-files.ts';
import { type AppKeys, keyNames, readAppKeys } from '../../apps/setup/keys.ts';
import { isObject, type Json, type JsonObject } from '../../base/json.ts';
import { hasOwnScheduler } from '../apps/first-scheduler.ts';

/** The data that a new host receives when it joins. */
export interface Welcome {
  /** In hex; the first one signs. */
  readonly keys: readonly string[];
  /** Options of the agent that must be the same on all hosts of a cluster (common-options.ts). */
  readonly options: JsonObject;
  /** "ip:port" of cluster hosts, starting with the responding host. */
  readonly join: readonly string[];
  /** Each "ip:port" of the responding host. */
  readonly addresses: readonly string[];
  /** The first of these addresses belongs to a NAT. */
  readonly isBehindNat: boolean;
  /** The IP address from which the request came. */
  readonly seenAs: string | null;
  /** Host names of the cluster, without the new one. */
  readonly hosts: readonly string[];
  /** The responding host does not use the included scheduler, so the new one needs a copy of its files. */
  readonly ownScheduler: boolean;
  /** The responding host runs apps, and their connections to other hosts are not encrypted. */
  readonly lacksTunnel?: boolean;
  /** Null: the responding host is not set up for apps. */
  readonly apps: AppsOffer | null;
}

export type AppsOffer = {
  /** Those that the agent can read. */
  readonly keys: Partial<AppKeys>;
  readonly choices: Partial<Choices>;
};

/** The part of a welcome that comes from the config folder. */
export function configWelcome(configDir: string): Pick<Welcome, 'ownScheduler' | 'lacksTunnel' | 'apps'> {
  const choices = readChoices(configDir);
  const settings = readHostSettings(configDir);
  return {
    ownScheduler: hasOwnScheduler(configDir),
    ...(settings !== null && !settings.tunnel && { lacksTunnel: true }),
    apps: choices && { keys: readAppKeys(configDir), choices },
  };
}

/** Returns null if the value is invalid. */
export function readWelcome(value: Json): Welcome | null {
  if (!isObject(value)) return null;
  const { keys, options, join, hosts, apps } = value;
  if (!isTexts(keys) || !isTexts(join) || !isTexts(hosts) || !isObject(options) || keys.length === 0) return null;
  const ownScheduler = value.ownScheduler === true;
  const seen = {
    addresses: isTexts(value.addresses) ? value.addresses : [],
    isBehindNat: value.isBehindNat === true,
    seenAs: typeof value.seenAs === 'string' && isIP(value.seenAs) !== 0 ? value.seenAs : null,
  };
  const lack = value.lacksTunnel === true && { lacksTunnel: true };
  return { keys, options, join, ...seen, ...lack, hosts, ownScheduler, apps: isObject(apps) ? readOffer(apps) : null };
}

function readOffer({ keys, choices }: JsonObject): AppsOffer {
  const entries = keyNames.flatMap((name) =>
    isObject(keys) && typeof keys[name] === 'string' ? [[name, keys[name]]] : [],
  );
  return { keys: Object.fromEntries(entries), choices: choicesIn(choices) };
}

function isTexts(value: unknown): value is readonly string[] {
  return Array.isArray(value) && value.every((each) => typeof each === 'string');
}
