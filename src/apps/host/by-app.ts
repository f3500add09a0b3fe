// An app that a schedule has left unchanged is the same object as before, so what follows from it can be kept.
import type { AppState } from '../model/state.ts';

/** `grounds` must cover all that `make` reads besides the app. */
export type ByApp<T> = (app: AppState, grounds: string, make: () => T) => T;

/** Returns a function that calls `make` only if the app or the grounds are new. */
export function keptByApp<T>(): ByApp<T> {
  const kept = new WeakMap<AppState, { readonly grounds: string; readonly value: T }>();
  return (app, grounds, make) => {
    const known = kept.get(app);
    if (known?.grounds === grounds) return known.value;
    const value = make();
    kept.set(app, { grounds, value });
    return value;
  };
}
