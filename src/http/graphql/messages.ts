import * as v from 'valibot';
import { anyObject, BadInput, type Parsed, parse } from '../../base/schema.ts';

export const operationSchema = v.object({
  query: v.string(),
  operationName: v.nullish(v.string(), null),
  variables: v.nullish(anyObject, {}),
});

export type Asked = Parsed<typeof operationSchema>;

/** The parts of a request, or the reason why it is invalid. */
export function askedOf(body: unknown): Asked | string {
  try {
    return parse(operationSchema, body ?? {});
  } catch (error) {
    if (error instanceof BadInput) return error.message;
    throw error;
  }
}

/** A message of a WebSocket client in either protocol. An invalid operation is reported under its id. */
export const clientMessageSchema = v.object({
  type: v.string(),
  id: v.fallback(v.optional(v.string()), undefined),
  payload: v.optional(v.unknown()),
});
