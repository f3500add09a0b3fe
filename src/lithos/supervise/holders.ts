import { isBelow } from '../../config/paths.ts';
import type { Instance, State } from './state.ts';

/** The name of an instance that has mounted this folder for writing, or a part of it. */
export function holderOf({ instances }: State, path: string): string | null {
  for (const { name, holds } of instances.values()) if (holds.some((each) => isBelow(each, path))) return name;
  return null;
}

/** The instance that must end before this waiting one can have its exclusive volumes. */
export function blockerOf(state: State, { phase, desired }: Instance): string | null {
  if (phase !== 'waiting') return null;
  for (const { path, isExclusive } of desired?.volumes ?? []) {
    const holder = isExclusive ? holderOf(state, path) : null;
    if (holder !== null) return holder;
  }
  return null;
}
