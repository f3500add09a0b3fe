import { type Alias, isAlias, isMap, isScalar, isSeq, type Node, YAMLMap } from 'yaml';
import type { ConfigProblem, Position } from './problem.ts';
import { decodeYaml } from './yaml-bytes.ts';
import { mostProblems, parseDocument } from './yaml-document.ts';

/** More than any configuration of a host needs; keeps the time for a damaged one below a second or two. */
export const mostFileBytes = 512 * 1024;
const mostMessageLetters = 300;

/** One parsed file: where its nodes stand and what its aliases mean. */
export interface YamlSource {
  readonly file: string;
  readonly root: Node | null;
  readonly problems: readonly ConfigProblem[];
  /** No YAML: what the root holds is only a part of what was meant. */
  readonly damaged: boolean;
  positionOf(node: unknown): Position;
  /** The anchored node; null where no such anchor stands before the alias. */
  target(alias: Alias): Node | null;
}

/** A problem whose text is safe to print: what came from the file may hold control characters or be very long. */
export function makeProblem(file: string, position: Position | null, key: string, message: string): ConfigProblem {
  return {
    file: position?.file ?? file,
    line: position?.line ?? 0,
    column: position?.column ?? 0,
    key: printable(key),
    message: printable(message),
  };
}

function printable(text: string): string {
  const cut = text.length > mostMessageLetters ? `${text.slice(0, mostMessageLetters)}…` : text;
  return cut.replace(/[\p{Cc}\p{Cf}\u2028\u2029]/gu, (letter) => {
    const code = letter.codePointAt(0) ?? 0;
    return `\\u${code.toString(16).padStart(4, '0')}`;
  });
}

/**
 * Reads one YAML 1.2 document (JSON is a part of it). Every scalar stays the text that it is in the file: what it means
 * is the schema's to say. Anything that is no YAML is in `problems`; nothing is thrown, whatever the bytes are.
 */
export function parseYaml(file: string, bytes: Uint8Array): YamlSource {
  const nothing = (problem: ConfigProblem): YamlSource => emptySource(file, [problem]);
  if (bytes.length > mostFileBytes) {
    return nothing(makeProblem(file, null, '', `too large; expected at most ${mostFileBytes} bytes`));
  }
  const text = decodeYaml(bytes);
  if (typeof text !== 'string') return nothing(makeProblem(file, text.position, '', text.message));
  return parseYamlText(file, text, 'failsafe');
}

/**
 * The same of a text. `core`: plain scalars are numbers, booleans or null where they look like it, and a second document is
 * not looked at.
 */
export function parseYamlText(file: string, text: string, schema: 'failsafe' | 'core'): YamlSource {
  const { root, lines, problems: found, second } = parseDocument(text, schema);
  const positionAt = (offset: number): Position => {
    const { line, col } = lines.linePos(offset);
    return { line: Math.max(1, line), column: Math.max(1, col) };
  };
  const problems = found.map(({ offset, message }) =>
    makeProblem(file, positionAt(offset), '', wrongSpace(lineAt(text, offset)) ?? message),
  );
  if (second !== null && schema === 'failsafe') {
    const message = 'a second document; expected one document for a file';
    problems.push(makeProblem(file, positionAt(second), '', message));
  }
  const source: Omit<YamlSource, 'problems' | 'damaged' | 'target'> = {
    file,
    root,
    positionOf: (node) => positionAt((node as { range?: readonly number[] | null } | null)?.range?.[0] ?? 0),
  };
  const damaged = problems.length > 0;
  const walked = walk(root);
  for (const { node, key } of walked.doubles) {
    problems.push(makeProblem(file, source.positionOf(node), key, 'the key is there twice'));
  }
  return {
    ...source,
    problems: problems.slice(0, mostProblems),
    damaged,
    target: (alias) => walked.targets.get(alias) ?? null,
  };
}

function lineAt(text: string, offset: number): string {
  const start = offset === 0 ? 0 : text.lastIndexOf('\n', offset - 1) + 1;
  const end = text.indexOf('\n', start);
  return text.slice(start, end === -1 ? text.length : end);
}

/**
 * Editors and web pages put these characters into files, and they look like the spaces that YAML needs. The parser only
 * reports what it misses because of them.
 */
function wrongSpace(line: string): string | null {
  if (/^ *\t/.test(line)) return 'a tab in the indentation; use spaces';
  const [, letter] = /:([\u00a0\u2000-\u200b\u202f\u3000])/.exec(line) ?? [];
  if (letter === undefined) return null;
  const code = letter.charCodeAt(0).toString(16).toUpperCase().padStart(4, '0');
  return `the character U+${code} instead of a space; type the space again`;
}

function emptySource(file: string, problems: readonly ConfigProblem[]): YamlSource {
  return { file, root: null, problems, damaged: true, positionOf: () => ({ line: 1, column: 1 }), target: () => null };
}

interface Walked {
  readonly targets: ReadonlyMap<Alias, Node>;
  readonly doubles: readonly { readonly node: Node; readonly key: string }[];
}

/** In the order of the text, since an alias means the last anchor of its name before it (YAML 1.2.2, 7.1). */
function walk(root: Node | null): Walked {
  const anchors = new Map<string, Node>();
  const targets = new Map<Alias, Node>();
  const doubles: { node: Node; key: string }[] = [];
  const todo: Node[] = root === null ? [] : [root];
  /** Of the mappings and lists that are to come. */
  const paths = new Map<unknown, string>();
  for (let node = todo.pop(); node !== undefined; node = todo.pop()) {
    if (isAlias(node)) {
      const target = anchors.get(node.source);
      if (target !== undefined) targets.set(node, target);
      continue;
    }
    if (isMap(node) && node.flow !== true) {
      takePropertiesOfFirstKey(node);
      nestBehindAnchor(node);
    }
    if (isScalar(node) || isMap(node) || isSeq(node)) {
      if (node.anchor !== undefined) anchors.set(node.anchor, node);
    }
    const children: unknown[] = [];
    const path = paths.get(node) ?? '';
    paths.delete(node);
    if (isSeq(node)) {
      for (const [index, item] of node.items.entries()) {
        if (isMap(item) || isSeq(item)) paths.set(item, `${path}[${index}]`);
        children.push(item);
      }
    }
    if (isMap(node)) {
      const seen = new Set<string>();
      for (const { key, value } of node.items as { key: Node | null; value: Node | null }[]) {
        if (isScalar(key)) {
          const name = String(key.value);
          const place = path === '' ? name : `${path}.${name}`;
          if (seen.has(name)) doubles.push({ node: key, key: place });
          seen.add(name);
          if (isMap(value) || isSeq(value)) paths.set(value, place);
        }
        children.push(key, value);
      }
    }
    for (const child of children.reverse()) if (child !== null) todo.push(child as Node);
  }
  return { targets, doubles };
}

/**
 * In `- !Env NAME: value` the tag is the mapping's, as the original tools read it, and so is an anchor there; YAML 1.2 gives
 * both to the first key, where they would mean nothing.
 */
function takePropertiesOfFirstKey(map: YAMLMap): void {
  const key = map.items[0]?.key;
  if (!isScalar(key)) return;
  if (map.tag === undefined && key.tag?.startsWith('!') === true) {
    map.tag = key.tag;
    delete key.tag;
  }
  if (map.anchor === undefined && key.anchor !== undefined) {
    map.anchor = key.anchor;
    delete key.anchor;
  }
}

/**
 * Behind `name: &anchor` the original tools take the keys that follow for the anchored mapping, also where they are not
 * indented: with nothing to stand for, the anchor would be of no use.
 */
function nestBehindAnchor(map: YAMLMap): void {
  const items = map.items as { key: Node | null; value: Node | null }[];
  const at = items.findIndex(
    ({ value }) =>
      isScalar(value) &&
      value.anchor !== undefined &&
      value.tag === undefined &&
      value.type === 'PLAIN' &&
      value.value === '',
  );
  const empty = items[at]?.value;
  if (!isScalar(empty) || empty.anchor === undefined || at === items.length - 1) return;
  const inner = new YAMLMap();
  inner.anchor = empty.anchor;
  inner.items = map.items.splice(at + 1);
  inner.range = (inner.items[0]?.key as Node | null)?.range ?? null;
  map.items[at]!.value = inner;
}
