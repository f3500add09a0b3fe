// The texts that people and hosts sign. Their bytes are stored and passed on as they are.
import * as v from 'valibot';
import { schemaOf, whole } from '../../base/schema.ts';
import type { Signed } from '../../ssh/signature.ts';
import { isImagePath, pathRule } from '../image/path.ts';

export const signed = schemaOf<Signed>()(v.object({ text: v.string(), signature: v.string() }));

export const formatNames = {
  ticket: 'stellwerk-ticket 1',
  grant: 'stellwerk-grant 1',
  acceptance: 'stellwerk-acceptance 1',
} as const;

const common = { cluster: v.string(), time: whole(0, Date.UTC(9999, 0)) };
const imagePath = v.custom<string>(isImagePath, pathRule);

export const ticketFields = v.pipe(
  v.object({
    format: v.literal(formatNames.ticket),
    ...common,
    path: imagePath,
    mode: v.picklist(['append', 'replace', 'remove']),
    /** Digest of the index; empty for `remove`. */
    id: v.string(),
    bytes: whole(),
    /** Lets a node limit what it reads from a peer before it can verify the index. */
    indexBytes: whole(),
  }),
  v.check(({ mode, id }) => (mode === 'remove' ? id === '' : /^[0-9a-f]{64}$/.test(id)), 'id: does not suit the mode'),
);

export const grantFields = v.object({
  format: v.literal(formatNames.grant),
  ...common,
  name: v.string(),
  /** The person's public key. */
  holder: v.string(),
  /** The person may upload at and below these paths. */
  paths: v.array(v.union([v.literal('/'), imagePath])),
  /** No upload begins from this time on. */
  expires: v.fallback(v.optional(whole()), undefined),
});

export const acceptanceFields = v.object({ format: v.literal(formatNames.acceptance), ...common });
