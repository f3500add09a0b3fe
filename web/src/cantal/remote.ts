import { hostPrefix } from '../navigation/host-href.ts';
import { prefixOf, shownHost } from '../navigation/shown-host.ts';
import { type Answers, type Dataset, readDataset } from './answer.ts';
import { sortByDomain } from './domain.ts';
import { useMoment } from './moment.ts';
import { peerFacts } from './peer-facts.ts';
import { usePoll } from './poll.ts';
import { type Provenance, provenanceOf } from './provenance.ts';
import { rulesAt } from './rules.ts';
import { useStatus } from './status.ts';
import type { Rules } from './stream.ts';

export interface RemoteHost {
  readonly id: string;
  readonly hostname: string;
  /** What precedes the path in the addresses of the host's pages. */
  readonly origin: string;
  readonly provenance: Provenance;
  /** Null if there is no data for the host. */
  readonly answers: Answers | null;
}

export interface RemoteAnswer {
  /** Sorted by their domain, the last part first. */
  readonly hosts: readonly RemoteHost[];
  readonly problem: string | null;
  /** No response has arrived yet. */
  readonly waiting: boolean;
}

export const remoteEveryMs = 6_000;

/** Sends the same query to every host through this page's agent. */
export function useRemote(rules: Rules, everyMs = remoteEveryMs): RemoteAnswer {
  const { value, problem } = usePoll('POST /v1/query_by_host', everyMs, {
    body: { rules: rulesAt(rules, useMoment()) },
  });
  const { value: peers } = usePoll('GET /all_peers', remoteEveryMs);
  const { value: status } = useStatus();
  const known = new Map(peerFacts(peers, null, 0).map((peer) => [peer.id, peer]));
  // Dead hosts are not queried, but users still expect them in the list.
  const ids = [...new Set(value === null ? [] : [...Object.keys(value.by_host), ...value.missing, ...known.keys()])];
  const hosts = ids.map((id): RemoteHost => {
    const datasets = value?.by_host[id];
    const peer = known.get(id);
    const own = status?.id === id;
    return {
      id,
      hostname: (own ? status.hostname : peer?.hostname) ?? id.slice(0, 8),
      origin: own || peer === undefined ? prefixOf(shownHost()) : hostPrefix(peer),
      provenance: provenanceOf(value?.sources[id], peer?.liveness === 'dead'),
      answers: datasets === undefined ? null : answersOf(datasets),
    };
  });
  return { hosts: sortByDomain(hosts), problem, waiting: value === null };
}

// Parse each response once, not on every render.
const read = new WeakMap<object, Answers>();

function answersOf(datasets: Readonly<Record<string, Dataset>>): Answers {
  const held = read.get(datasets);
  if (held !== undefined) return held;
  const answers = Object.fromEntries(Object.entries(datasets).map(([rule, dataset]) => [rule, readDataset(dataset)]));
  read.set(datasets, answers);
  return answers;
}

/** "old figures of a; no answer from b, c", or null if all hosts answered. */
export function lackWords(hosts: readonly RemoteHost[]): string | null {
  const of = (kind: Provenance['kind']) =>
    hosts.filter(({ provenance }) => provenance.kind === kind).map(({ hostname }) => hostname);
  const said: readonly (readonly [readonly string[], string])[] = [
    [of('mirror'), 'old figures of'],
    [of('missing'), 'no answer from'],
    [of('dead'), 'dead:'],
  ];
  const words = said.filter(([names]) => names.length > 0).map(([names, text]) => `${text} ${someOf(names)}`);
  return words.length === 0 ? null : words.join('; ');
}

const maxNames = 4;
function someOf(names: readonly string[]): string {
  return names.length <= maxNames
    ? names.join(', ')
    : `${names.slice(0, maxNames).join(', ')} and ${names.length - maxNames} more`;
}
