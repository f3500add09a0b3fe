import * as v from 'valibot';

/** The part of GET /status from which an agent learns how to connect to another. */
export const offerSchema = v.object({
  id: v.optional(v.string()),
  peer_tls: v.nullish(v.object({ port: v.nullish(v.number()), problem: v.nullish(v.string()) })),
});
