import * as v from 'valibot';

/** What the client sends once the connection is ready. bridge.ts describes the protocol. */
export const clientMessage = v.union(
  [v.object({ data: v.string() }), v.object({ taken: v.number() }), v.object({ end: v.literal(true) })],
  'a message is not understood',
);
