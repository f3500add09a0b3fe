import type { RouterView } from '../../../src/features/ingress/api.ts';

/** The ready router webN at 192.0.2.N. */
export function router(number: number, changed: Partial<RouterView> = {}): RouterView {
  const addresses = changed.addresses ?? [`192.0.2.${number}`];
  const floating = { obstacle: null, hasHook: false, routed: [], hookResults: {}, hasTable: true, strangers: {} };
  return {
    hostname: `web${number}`,
    readiness: 'ready',
    addresses,
    known: addresses,
    holds: [],
    hasDnsHook: true,
    floating,
    ...changed,
  };
}
