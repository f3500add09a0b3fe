// What commands read from the WebSockets of logs and programs.
import * as v from 'valibot';
import type { LogAnswer } from '../../../apps/model/logs.ts';

export const refusal = v.object({ error: v.string() });

const logShape = v.object({
  lines: v.array(v.object({ time: v.nullable(v.number()), host: v.string() })),
  notes: v.array(v.object({ host: v.string(), text: v.string() })),
});

/** The lines keep all their fields, because --json prints them. */
export const logMessage = v.union([refusal, v.custom<LogAnswer>((message) => v.is(logShape, message))]);
