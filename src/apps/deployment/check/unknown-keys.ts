// A leader of version 0.4.0 accepts a release with keys that it does not know, so its scheduler cannot refuse them.
import { type Capability, can } from '../../../base/host-capabilities.ts';
import type { Release } from '../../model/release.ts';
import type { Candidate } from '../candidate.ts';
import { appsView } from '../cluster/requests.ts';
import { type Findings, findings } from './finding.ts';

interface NewKey {
  readonly key: string;
  readonly capability: Capability;
  readonly isIn: (release: Release) => boolean;
}

const newKeys: readonly NewKey[] = [
  // The routers of older hosts would omit the app.
  { key: 'login', capability: 'login', isIn: ({ router }) => router?.login !== undefined },
  // Commits would not wait for another host.
  {
    key: 'durability',
    capability: 'volume-logs',
    isIn: ({ storage = {} }) => Object.values(storage).some(({ durability }) => durability !== undefined),
  },
];

export async function unknownKeys({ session: { cluster }, release }: Candidate): Promise<Findings> {
  const used = newKeys.filter(({ isIn }) => isIn(release));
  if (used.length === 0) return [];
  const { level = 0 } = await appsView(cluster, '');
  const texts = used.flatMap(({ key, capability }) =>
    can(level, capability) ? [] : `the key ${key} needs Stellwerk 0.5.0; upgrade all hosts first`,
  );
  return findings('error', 'hosts-outdated', texts);
}
