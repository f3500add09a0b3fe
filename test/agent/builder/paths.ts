import type { BuildName } from '../../../src/features/builder/api.ts';
import { type PushName, pushesPath } from '../../../src/features/builder/git/api.ts';

export function buildPath({ host, id }: BuildName): string {
  return `/v1/builds/${encodeURIComponent(host)}/${id}`;
}

export function pushPath({ app, host, id }: PushName): string {
  return `${pushesPath(app)}/${encodeURIComponent(host)}/${id}`;
}
