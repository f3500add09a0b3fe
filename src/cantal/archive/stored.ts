import * as v from 'valibot';
import { type Parsed, whole } from '../../base/schema.ts';

const chunk = v.object({ metrics: v.array(v.string()), apps: v.array(v.string()), bytes: whole() });

/** The head of a file of the archive, whose format segment.ts describes. */
export const headSchema = v.object({ stepMs: v.number(), times: v.array(v.number()), chunks: v.array(chunk) });

export type ChunkEntry = Parsed<typeof chunk>;
export type Head = Parsed<typeof headSchema>;
