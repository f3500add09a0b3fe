import { mix } from '../base/mix.ts';

/** Two holders may be lost at the same time. */
export const holderCount = 3;

export interface Candidate {
  readonly name: string;
  readonly zone?: string | undefined;
  /** It stays a holder and keeps what it has, but another host stands in for it. */
  readonly isUnable?: boolean | undefined;
}

export interface Holders {
  /** Best first. There are fewer than `holderCount` only if no other host is able. */
  readonly able: readonly string[];
  /** Also the unable ones. */
  readonly all: readonly string[];
}

/** How a node takes part in a share whose images are on only some nodes. It fetches what its keep list names in any case. */
export interface Selection {
  readonly share: string;
  /** New images of a folder go to its holders among these. */
  readonly hosts: readonly Candidate[];
  /** The node also takes the new images of these folders. */
  readonly folders: readonly string[];
  /** A share that all nodes have in full. The node lists only its own images of it, because the lists would be large. */
  readonly unlisted: string;
}

function hashOf(text: string): number {
  let hash = 0;
  for (let at = 0; at < text.length; at++) hash = mix(hash + text.charCodeAt(at));
  return hash;
}

/** For each list of hosts: the hashes of their names, and the answers for folders that no host refuses. */
const caches = new WeakMap<
  readonly Candidate[],
  { readonly hashes: readonly number[]; readonly known: Map<string, Holders> }
>();

/**
 * Rendezvous hashing: all nodes get the same answer without a message, and a host that joins or leaves changes only the
 * folders that it holds. All versions must compute the same.
 */
export function holdersOf(folder: string, hosts: readonly Candidate[], refusing: readonly string[] = []): Holders {
  const cache = caches.get(hosts) ?? {
    hashes: hosts.map(({ name }) => hashOf(name)),
    known: new Map<string, Holders>(),
  };
  caches.set(hosts, cache);
  if (refusing.length > 0) return choose(folder, hosts, cache.hashes, refusing);
  const holders = cache.known.get(folder) ?? choose(folder, hosts, cache.hashes, []);
  cache.known.set(folder, holders);
  return holders;
}

function choose(
  folder: string,
  hosts: readonly Candidate[],
  hashes: readonly number[],
  refusing: readonly string[],
): Holders {
  const ofFolder = mix(hashOf(folder) + 1);
  const scores = hashes.map((hash) => mix(hash ^ ofFolder));
  const isAble = ({ name, isUnable }: Candidate): boolean => isUnable !== true && !refusing.includes(name);
  const usual = best(hosts, scores, () => true);
  const able = usual.every(isAble) ? usual : best(hosts, scores, isAble);
  const names = (some: readonly Candidate[]): readonly string[] => [...new Set(some.map(({ name }) => name))];
  return { able: names(able), all: names([...able, ...usual]) };
}

/** A host in a zone without a holder beats all others. */
function best(
  hosts: readonly Candidate[],
  scores: readonly number[],
  counts: (host: Candidate) => boolean,
): readonly Candidate[] {
  const chosen: Candidate[] = [];
  while (chosen.length < holderCount) {
    let next: Candidate | undefined;
    let highest = Number.NEGATIVE_INFINITY;
    for (let index = 0; index < hosts.length; index++) {
      const host = hosts[index]!;
      if (scores[index]! + 2 ** 32 < highest || chosen.includes(host) || !counts(host)) continue;
      const score = scores[index]! + (chosen.some(({ zone }) => zone === host.zone) ? 0 : 2 ** 32);
      if (score > highest || (score === highest && host.name < next!.name)) [next, highest] = [host, score];
    }
    if (next === undefined) break;
    chosen.push(next);
  }
  return chosen;
}
