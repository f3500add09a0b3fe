// Writes sandboxes/app@.yaml, and keeps what an administrator has changed in it.
import { existsSync } from 'node:fs';
import { type Document, isSeq, parseDocument } from 'yaml';
import { readTextFile } from '../../base/text-file.ts';
import type { Choices } from './choices.ts';
import { ensureText } from './files.ts';

/** What the sandbox allows only if the administrator has chosen it. */
export type Grants = Pick<Choices, 'imageMode' | 'publishPorts'>;

export interface PatternTexts {
  /** For the present settings, without grants. */
  readonly wanted: string;
  /** What the previous run has written, without grants. Null: there was none. */
  readonly before: string | null;
}

const keys = { imageMode: ['allow-image-mode'], publishPorts: ['door-network', 'publish-ports'] } as const;
/** An existing file keeps these keys, so that a new default never allows more on an upgraded host. */
const keptKeys = [keys.imageMode, keys.publishPorts, ['pids-limit']];

/** A new file gets `initial`. An existing one keeps its grants, except for `given`. Returns whether it changed. */
export function writePattern(file: string, texts: PatternTexts, initial: Grants, given: Partial<Grants>): boolean {
  if (!existsSync(file)) return ensureText(file, withValues(texts.wanted, file, valuesOf({ ...initial, ...given })));
  const present = readTextFile(file);
  const document = parseDocument(present);
  const kept = keptKeys.flatMap((path): Values => (document.hasIn(path) ? [[path, document.getIn(path, true)]] : []));
  const isEdited = texts.before === null || withoutGrants(present) !== withoutGrants(texts.before);
  const text = isEdited || texts.before === texts.wanted ? present : withValues(texts.wanted, file, kept);
  return ensureText(file, withValues(text, file, valuesOf(given)));
}

/** What the file allows, also through an administrator's edits. */
export function readGrants(file: string): Readonly<Record<keyof Grants, boolean>> {
  const document = parseDocument(readTextFile(file));
  const ports = document.getIn(keys.publishPorts);
  return {
    imageMode: document.getIn(keys.imageMode) === true,
    publishPorts: isSeq(ports) ? ports.items.length > 0 : Boolean(ports),
  };
}

type Values = readonly (readonly [path: readonly string[], value: unknown])[];

function valuesOf({ imageMode, publishPorts }: Partial<Grants>): Values {
  return [
    ...(imageMode === undefined ? [] : [[keys.imageMode, imageMode] as const]),
    ...(publishPorts === undefined ? [] : [[keys.publishPorts, publishPorts] as const]),
  ];
}

/** Sets keys in a YAML text, and keeps its comments. */
export function withValues(text: string, file: string, values: Values): string {
  if (values.length === 0) return text;
  const document = parseDocument(text);
  const [error] = document.errors;
  if (error !== undefined) throw new Error(`${file}: ${error.message}\nCorrect the file, then run the command again.`);
  for (const [path, value] of values) document.setIn(path, document.createNode(value, { flow: true }));
  return textOf(document);
}

function withoutGrants(text: string): string {
  const document = parseDocument(text);
  if (document.errors.length > 0) return text;
  for (const path of Object.values(keys)) if (document.hasIn(path)) document.deleteIn(path);
  if (document.has('pids-limit')) document.set('pids-limit', 0);
  return textOf(document);
}

function textOf(document: Document): string {
  return document.toString({ lineWidth: 0, flowCollectionPadding: false });
}
