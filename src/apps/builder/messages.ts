// The lines between the agent and the program `deploy`.
import { fields, oneOf, text } from '../../base/checks.ts';
import { isObject, tryParseJson } from '../../base/json.ts';
import type { BuildEvent, BuildQuestion, BuildRequest } from './api.ts';

/** The first line to the program. */
export interface DeployOrder extends Pick<BuildRequest, 'app' | 'source' | 'options'> {
  readonly host: string;
  readonly by: string;
}

/** What the client sends in reply to a question. The source arrives in parts, and the last one is null. */
export type BuildInput = { readonly part: string | null } | { readonly answer: string };

export type DeployMessage =
  | BuildEvent
  | { readonly progress: string }
  | { readonly question: Omit<BuildQuestion, 'number'> }
  | { readonly error: string };

/** The programs of a build share the standard output, so a message has its own line and a mark. */
const mark = '\x1e';

export function messageLine(message: DeployMessage): string {
  return `\n${mark}${JSON.stringify(message)}\n`;
}

const anyText = text(/^/);
const shapes = {
  event: fields({ event: fields({ kind: anyText }), isAside: oneOf(true, false), lines: isLines }),
  progress: fields({ progress: anyText }),
  question: fields({ question: fields({ kind: oneOf('source', 'confirm', 'line'), text: anyText }) }),
  error: fields({ error: anyText }),
};

/** A plan may have more lines than `list` allows. */
function isLines(value: unknown): boolean {
  return Array.isArray(value) && value.every(anyText);
}

export function outputEvent(line: string): BuildEvent {
  return { event: { kind: 'output', text: line }, lines: [line], isAside: true };
}

/** A line that is no message is output. Null: it is empty. */
export function readMessage(line: string): DeployMessage | null {
  if (line === '') return null;
  const value = line.startsWith(mark) ? tryParseJson(line.slice(1)) : null;
  const present = isObject(value) ? Object.entries(shapes).filter(([key]) => key in value) : [];
  return present.length === 1 && present[0]?.[1](value) ? (value as unknown as DeployMessage) : outputEvent(line);
}
