import { type Alias, type Document, isAlias, isMap, isScalar, isSeq, type Node, visit, type YAMLMap } from 'yaml';
import { decodeYaml } from '../../../../config/yaml-bytes.ts';
import { maxNesting, tooDeepText } from '../../../../config/yaml-document.ts';
import { maxValues } from './budget.ts';
import type { Report } from './report.ts';
import { plainScalar } from './scalars.ts';
import { excessAt, parseSyntax, type Syntax } from './syntax.ts';
import { itemsOf, list, type Mapping, mapping, type Origin, type Scalar, scalar, type Tree } from './tree.ts';

/** Reads the YAML documents of a Compose file, with aliases and merge keys resolved. Returns null if it is unreadable. */
export function readDocuments(file: string, bytes: Uint8Array, report: Report): readonly Mapping[] | null {
  const text = decodeYaml(bytes);
  if (typeof text !== 'string') {
    return report.problem({ origin: { file, key: '', ...text.position } }, text.message) ?? null;
  }
  const excess = excessAt(text, maxValues);
  if (excess !== null && !report.affords({ origin: { file, key: '', ...excess } }, { values: maxValues + 1 }))
    return null;
  const syntax = parseSyntax(text);
  if (syntax.error !== null) {
    const origin = { file, key: '', ...syntax.positionAt(syntax.error.offset) };
    return report.problem({ origin }, syntax.error.message) ?? null;
  }
  const roots: Mapping[] = [];
  for (const document of syntax.documents) {
    const root = treeOf(document, file, syntax, report);
    if (root === null) return null;
    if (root.kind === 'mapping') roots.push(root);
    else report.problem(root, 'expected a mapping with keys such as services; remove this document or its ---');
  }
  return roots.length === 0 && syntax.documents.length > 0 ? null : roots;
}

/** An alias refers to the last anchor of its name before it. */
function aliasTargets(document: Document): ReadonlyMap<Alias, Node | undefined> {
  const anchors = new Map<string, Node>();
  const targets = new Map<Alias, Node | undefined>();
  visit(document, {
    Node(_, node) {
      if (isAlias(node)) targets.set(node, anchors.get(node.source));
      else if (node.anchor !== undefined) anchors.set(node.anchor, node);
    },
  });
  return targets;
}

function treeOf(document: Document, file: string, syntax: Syntax, report: Report): Tree | null {
  const targets = aliasTargets(document);
  const open = new Set<Node>();
  let isBroken = false;

  const originOf = (node: Node | null, key: string): Origin => ({
    file,
    key,
    ...syntax.positionAt(node?.range?.[0] ?? 0),
  });

  function giveUp(origin: Origin, message: string): Tree {
    if (!isBroken) report.problem({ origin }, message);
    isBroken = true;
    return scalar({ origin }, null);
  }

  /** A collection or an empty value is located at its key, where a reader looks for it. */
  function convert(node: Node | null, key: string, name?: Scalar): Tree {
    const origin = originOf(node, key);
    isBroken ||= !report.affords(
      { origin },
      { values: 1, characters: isScalar(node) ? (node.source?.length ?? 0) : 0 },
    );
    if (isBroken) return scalar({ origin }, null);
    if (open.size > maxNesting) return giveUp(origin, tooDeepText);
    if (isAlias(node)) {
      const target = targets.get(node);
      if (target === undefined) return giveUp(origin, `no anchor &${node.source}; define it above this line`);
      return open.has(target)
        ? giveUp(origin, `the anchor &${node.source} contains itself`)
        : convert(target, key, name);
    }
    const tag: Tree['tag'] = node?.tag === '!reset' ? 'reset' : node?.tag === '!override' ? 'override' : undefined;
    const from = { origin: name?.origin ?? origin, ...(name && { name }), ...(tag && { tag }) } as const;
    if (node === null || tag === 'reset') return scalar(from, null);
    if (isScalar(node)) {
      const source = node.source ?? '';
      const isTyped = node.tag === undefined ? node.type === 'PLAIN' : /:(?:int|float|bool|null)$/.test(node.tag);
      const content = isTyped ? plainScalar(source) : { value: source };
      return { ...from, ...content, kind: 'scalar', origin: content.value === null ? from.origin : origin };
    }
    open.add(node);
    const items = isSeq<Node>(node) ? node.items.map((item, index) => convert(item, `${key}[${index}]`)) : [];
    const tree = isMap(node) ? mapping(from, convertEntries(node, key)) : list(from, items);
    open.delete(node);
    return tree;
  }

  function convertEntries(node: YAMLMap, path: string): ReadonlyMap<string, Tree> {
    const entries = new Map<string, Tree>();
    const lines = new Map<string, number>();
    for (const pair of node.items as { key: Node | null; value: Node | null }[]) {
      const given = convert(pair.key, path);
      if (isBroken) break;
      if (given.kind !== 'scalar' || typeof given.value !== 'string') {
        report.problem(given, 'a key that is not a string; put it in quotes');
        continue;
      }
      const key = given.value;
      const name = { ...given, origin: originOf(pair.key, path === '' ? key : `${path}.${key}`) };
      const isMerge = key === '<<' && isScalar(pair.key) && pair.key.type === 'PLAIN';
      if (lines.has(key)) {
        const fix = isMerge ? 'write <<: [*first, *second]' : 'remove one';
        report.problem(name, `the key is already in line ${lines.get(key)}; ${fix}`);
      }
      lines.set(key, name.origin.line);
      if (!isMerge) {
        entries.set(key, overMerged(convert(pair.value, name.origin.key, name), entries.get(key)));
        continue;
      }
      for (const source of itemsOf(convert(pair.value, path))) {
        if (source.kind !== 'mapping') report.problem(name, 'expected an alias of a mapping, or a list of them');
        else for (const [other, value] of source.entries) entries.set(other, overMerged(entries.get(other), value));
      }
    }
    return entries;
  }

  const root = convert(document.contents as Node | null, '');
  return isBroken ? null : root;
}

/** In Compose, `!reset` removes what earlier files set, but not what a merge key supplies. */
function overMerged(own: Tree | undefined, merged: Tree | undefined): Tree {
  if (own === undefined || merged === undefined) return (own ?? merged)!;
  return own.tag === 'reset' && merged.tag !== 'reset' ? { ...merged, tag: 'override' } : own;
}
