// The lines between the agent and the program `deploy`.

import * as v from 'valibot';
import { tryParseJson } from '../../base/json.ts';
import { type Parsed, schemaOf, text, tryParse, whole } from '../../base/schema.ts';
import type { BuildEvent, BuildOptions, BuildSource } from './api.ts';
import { keptOrderSchema } from './kept/messages.ts';
import { updateOrderSchema } from './updates/messages.ts';

/** For a list from a sender who is not trusted. */
export function shortList<S extends v.GenericSchema>(
  item: S,
  max = 1000,
): v.GenericSchema<v.InferInput<S>[], v.InferOutput<S>[]> {
  return v.pipe(v.array(item), v.maxLength(max));
}

const label = '[a-z0-9](?:[a-z0-9-]{0,61}[a-z0-9])?';
export const appSchema = text(new RegExp(`^${label}(?:_${label})?$`), 'a name such as shop or shop_staging');

const choice = v.optional(v.boolean());

export const optionsSchema = schemaOf<BuildOptions>()(
  v.object({
    ...{ plan: choice, yes: choice, strict: choice, json: choice, wait: choice, isInteractive: choice },
    ...{ allowUnrelatedHistories: choice, allowVersionChange: choice, force: choice, pull: choice },
    allowFailedSnapshot: choice,
    rehearse: choice,
    takeFrom: v.optional(shortList(appSchema)),
    dataFrom: v.optional(appSchema),
    expires: v.optional(v.union([v.literal('never'), whole(1)], 'expected milliseconds or "never"')),
  }),
);

/** Pushes and webhooks allow more names of branches than a request for a build does. */
export const sourceSchema = schemaOf<BuildSource>()(
  v.variant('kind', [
    v.object({ kind: v.literal('files') }),
    v.object({ kind: v.literal('update') }),
    v.object({ kind: v.literal('kept') }),
    v.object({ kind: v.literal('commit'), commit: v.string(), branch: v.string(), folder: v.optional(v.string()) }),
  ]),
);

export const storedKindSchema = v.picklist(['secret', 'login']);
const storedValue = v.object({ kind: storedKindSchema, name: v.string(), value: v.string() });

/** A build secret by its id, or USER:PASSWORD for a registry. */
export type StoredValue = Parsed<typeof storedValue>;

export const orderSchema = v.object({
  update: v.optional(updateOrderSchema),
  app: v.string(),
  host: v.string(),
  by: v.string(),
  source: sourceSchema,
  options: optionsSchema,
  stored: v.optional(v.array(storedValue)),
  kept: v.optional(keptOrderSchema),
});

/** The first line to the program. */
export type DeployOrder = Parsed<typeof orderSchema>;

export const partSchema = v.object({
  part: v.pipe(v.nullable(v.string()), v.description('The next part of the source in Base64, or null after the last')),
});
export const answerSchema = v.object({ answer: v.string() });
export const inputSchema = v.union([partSchema, answerSchema]);

/** What the client sends in reply to a question. */
export type BuildInput = Parsed<typeof inputSchema>;

export const eventSchema = v.object({
  event: v.looseObject({ kind: v.string() }),
  lines: v.array(v.string()),
  isAside: v.boolean(),
});
export const questionSchema = v.object({ kind: v.picklist(['source', 'confirm', 'line']), text: v.string() });

const messageSchema = v.union([
  v.strictObject(eventSchema.entries),
  v.strictObject({ progress: v.string() }),
  v.strictObject({ question: questionSchema }),
  v.strictObject({ error: v.string() }),
]);

export type DeployMessage = Parsed<typeof messageSchema>;

/** The programs of a build share the standard output, so a message has its own line and a mark. */
const mark = '\x1e';

export function messageLine(message: DeployMessage): string {
  return `\n${mark}${JSON.stringify(message)}\n`;
}

export function outputEvent(line: string): BuildEvent {
  return { event: { kind: 'output', text: line }, lines: [line], isAside: true };
}

/** A line without the mark is output. Null: it is empty, or the rest of a message that a kill has cut off. */
export function readMessage(line: string): DeployMessage | null {
  if (line === '') return null;
  if (!line.startsWith(mark)) return outputEvent(line);
  return tryParse(messageSchema, tryParseJson(line.slice(1))) ?? null;
}
