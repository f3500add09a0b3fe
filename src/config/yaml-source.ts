import { type Alias, isAlias, isMap, isScalar, isSeq, type Node, YAMLMap } from 'yaml';
import { redactCredentials } from '../base/credentials.ts';
import type { ConfigProblem, Position } from './problem.ts';
import { decodeYaml } from './yaml-bytes.ts';
import { maxProblems, parseDocument } from './yaml-document.ts';

/** More than any configuration of a host needs; keeps the time for a damaged one below a second or two. */
export const maxFileBytes = 512 * 1024;
const maxMessageLetters = 300;

/** One parsed file, with the positions of its nodes and the targets of its aliases. */
export interface YamlSource {
  readonly file: string;
  readonly root: Node | null;
  readonly problems: readonly ConfigProblem[];
  /** The file has syntax errors, so the root may be incomplete. */
  readonly damaged: boolean;
  positionOf(node: unknown): Position;
  /** Returns the anchored node, or null if no such anchor precedes the alias. */
  target(alias: Alias): Node | null;
}

/** Creates a problem that is safe to print. Text from the file may be long, or have credentials or control characters. */
export function makeProblem(file: string, position: Position | null, key: string, message: string): ConfigProblem {
  return {
    file: position?.file ?? file,
    line: position?.line ?? 0,
    column: position?.column ?? 0,
    key: printable(redactCredentials(key)),
    message: printable(redactCredentials(message)),
  };
}

function printable(text: string): string {
  const cut = text.length > maxMessageLetters ? `${text.slice(0, maxMessageLetters)}…` : text;
  return cut.replace(/[\p{Cc}\p{Cf}\u2028\u2029]/gu, (letter) => {
    const code = letter.codePointAt(0) ?? 0;
    return `\\u${code.toString(16).padStart(4, '0')}`;
  });
}

/**
 * Parses one YAML 1.2 document (JSON is a subset). Scalars keep their source text, which the schema interprets. Never
 * throws: syntax errors are listed in `problems`.
 */
export function parseYaml(file: string, bytes: Uint8Array): YamlSource {
  const nothing = (problem: ConfigProblem): YamlSource => emptySource(file, [problem]);
  if (bytes.length > maxFileBytes) {
    return nothing(makeProblem(file, null, '', `too large; expected at most ${maxFileBytes} bytes`));
  }
  const text = decodeYaml(bytes);
  if (typeof text !== 'string') return nothing(makeProblem(file, text.position, '', text.message));
  return parseYamlText(file, text, 'failsafe');
}

/**
 * Like parseYaml, for a string. With `core`, plain scalars may be numbers, booleans or null, and a second document is
 * ignored.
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
    problems: problems.slice(0, maxProblems),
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
 * Detects characters from editors and web pages that look like spaces but are not. The parser reports only the errors
 * that follow from them.
 */
export function wrongSpace(line: string): string | null {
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

/** Walks in document order, because an alias refers to the last preceding anchor of its name (YAML 1.2.2, 7.1). */
function walk(root: Node | null): Walked {
  const anchors = new Map<string, Node>();
  const targets = new Map<Alias, Node>();
  const doubles: { node: Node; key: string }[] = [];
  const todo: Node[] = root === null ? [] : [root];
  /** Key paths of the mappings and lists not yet visited. */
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
 * In `- !Env NAME: value`, the original tools apply the tag, and any anchor, to the mapping. YAML 1.2 applies both to
 * the first key, where they would be meaningless.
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
 * After `name: &anchor`, the original tools treat the following keys as the anchored mapping even if they are not
 * indented. An anchor on an empty value would be useless.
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
