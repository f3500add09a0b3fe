import type { MoreToServe } from './cantal/options.ts';

/** What one part of the agent adds to the HTTP server. */
export type Served = Partial<Pick<MoreToServe, 'routes' | 'streams' | 'peerStreams' | 'metrics' | 'onChange'>>;

export function servedTogether(parts: readonly Served[]): Required<Served> {
  return {
    routes: parts.flatMap(({ routes }) => routes ?? []),
    streams: parts.flatMap(({ streams }) => streams ?? []),
    peerStreams: parts.flatMap(({ peerStreams }) => peerStreams ?? []),
    metrics: () => parts.flatMap(({ metrics }) => metrics?.() ?? []),
    onChange(listener) {
      const subscriptions = parts.map(({ onChange }) => onChange?.(listener));
      return () => {
        for (const end of subscriptions) end?.();
      };
    },
  };
}
