import type { AppView } from './api.ts';

export function filledVolumes({ storage, processes }: AppView): readonly string[] {
  const known = [...storage, ...processes.flatMap(({ volumes }) => volumes)];
  return [...new Set(known.filter(({ host }) => host !== null).map(({ name }) => name))];
}
