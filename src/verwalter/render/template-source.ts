import Handlebars from 'handlebars';

// Templates of the original verwalter target the Rust crate handlebars 0.26. Unlike Handlebars for JavaScript, it
// accepts `hosts.0` and `hosts[0]` in addition to `hosts.[0]`.

const tag = /\{\{\{\{(?!\/).*?\{\{\{\{\/.*?\}\}\}\}|\{\{~?!--.*?--~?\}\}|\\?\{\{.*?\}\}/gs;
const notForUs = /^(\\|\{\{\{\{|\{\{~?!)/;
const indexOrText = /"(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])*'|([\w\]$@-])\[["']?([\w/$@<>-]*)["']?\]/g;
const word = /"(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])*'|\[[^\]]*\]|[^\s"'=()|~{}[\]]+/g;

/** Rewrites paths to the syntax of Handlebars for JavaScript. Text and comments are unchanged. */
export function readablePaths(source: string): string {
  return source.replace(tag, (whole) => {
    if (notForUs.test(whole)) return whole;
    return whole
      .replace(indexOrText, (text, before?: string, key?: string) =>
        before === undefined ? text : `${before}.[${key}]`,
      )
      .replace(word, (text) =>
        /^["'[]|^-?\d+(\.\d+)?$/.test(text) ? text : text.replace(/([./])(\d+)(?=[./]|$)/g, '$1[$2]'),
      );
  });
}

type Node = hbs.AST.Node;
type Statement = hbs.AST.Statement;
type Expression = hbs.AST.Expression;
type Path = hbs.AST.PathExpression;

/** Internal helpers for rewritten templates. Their names contain a space, so user templates cannot call them. */
export const inner = { print: ' print', up: ' up', parent: ' parent', say: ' say', enter: ' enter', leave: ' leave' };

function loc(node: Node): { loc: hbs.AST.SourceLocation } {
  return { loc: node.loc };
}
function textOf(value: string, at: Node): Expression {
  return { type: 'StringLiteral', value, original: value, ...loc(at) } as hbs.AST.StringLiteral;
}
function numberOf(value: number, at: Node): Expression {
  return { type: 'NumberLiteral', value, original: value, ...loc(at) } as hbs.AST.NumberLiteral;
}
function helper(name: string, at: Node): Path {
  return { type: 'PathExpression', data: false, depth: 0, parts: [name], original: name, ...loc(at) } as Path;
}
function call(name: string, params: Expression[], at: Node): hbs.AST.SubExpression {
  return {
    type: 'SubExpression',
    path: helper(name, at),
    params,
    hash: undefined,
    ...loc(at),
  } as unknown as hbs.AST.SubExpression;
}
function write(name: string, params: Expression[], at: Node): hbs.AST.MustacheStatement {
  const strip = { open: false, close: false };
  return { type: 'MustacheStatement', path: helper(name, at), params, escaped: false, strip, ...loc(at) } as never;
}

function isPath(node: Expression | undefined): node is Path {
  return node?.type === 'PathExpression';
}
/** Helpers that accept a missing value. */
const asking = new Set(['if', 'unless', 'each', 'with', 'default', 'and', 'or', 'not', 'eq', 'ne', 'lookup']);

/**
 * Parses a template and routes path lookups through helpers that emulate the original. `has` tests whether another
 * template exists. Handlebars errors propagate.
 */
export function parseTemplate(
  file: string,
  source: string,
  sources: Readonly<Record<string, string>>,
): hbs.AST.Program {
  const program = Handlebars.parse(readablePaths(source));
  const inline = new Set(
    Array.from(
      Object.values(sources)
        .join('\n')
        .matchAll(/\*\s*inline\s+["']([^"']+)/g),
      ([, name]) => name,
    ),
  );
  const place = (node: Node): string => `${file}: line ${node.loc.start.line}`;

  const value = (node: Expression, owner: string): Expression => {
    if (node.type === 'SubExpression') {
      const sub = node as hbs.AST.SubExpression;
      parameters(sub, (sub.path as Path).original);
      return sub;
    }
    if (!isPath(node)) return node;
    const { depth, parts } = node;
    if (depth > 0)
      return call(
        inner.up,
        [node, textOf(JSON.stringify(parts), node), numberOf(depth, node), textOf(place(node), node)],
        node,
      );
    if (parts.length < 2 || asking.has(owner) || node.data) return node;
    const parent = { ...node, parts: parts.slice(0, -1) };
    return call(inner.parent, [parent, node, textOf(`${place(node)}: ${node.original}`, node)], node);
  };

  const parameters = (node: { params: Expression[]; hash?: hbs.AST.Hash }, owner: string): void => {
    node.params = node.params.map((param) => value(param, owner));
    for (const pair of node.hash?.pairs ?? []) pair.value = value(pair.value, owner);
  };

  const statement = (node: Statement): Statement[] => {
    switch (node.type) {
      case 'MustacheStatement': {
        const mustache = node as hbs.AST.MustacheStatement;
        const { path, params } = mustache;
        if (!isPath(path)) return [node];
        const bare = params.length === 0 && (mustache.hash?.pairs.length ?? 0) === 0;
        if (!bare) parameters(mustache, path.original);
        // As in the original, `{{keys}}` is a variable, not a helper call without arguments.
        if (!bare && path.original !== 'lookup') return [node];
        const shown = bare ? value(path, 'default') : call('lookup', mustache.params, node);
        const escaped = { type: 'BooleanLiteral', value: bare && mustache.escaped, ...loc(node) } as Expression;
        return [
          {
            ...write(inner.print, [shown, textOf(`${place(node)}: ${path.original}`, node), escaped], node),
            strip: mustache.strip,
          } as Statement,
        ];
      }
      case 'BlockStatement': {
        const block = node as hbs.AST.BlockStatement;
        const [first] = block.params;
        if ((block.path as Path).original === 'each' || (block.path as Path).original === 'with') {
          const pair = {
            type: 'HashPair',
            key: ' path',
            value: textOf(isPath(first) && !first.data ? first.original : '', node),
            ...loc(node),
          };
          block.hash ??= { type: 'Hash', pairs: [], ...loc(node) } as hbs.AST.Hash;
          parameters(block, (block.path as Path).original);
          block.hash.pairs.push(pair as hbs.AST.HashPair);
        } else parameters(block, (block.path as Path).original);
        body(block.program);
        if (block.inverse) body(block.inverse);
        return [node];
      }
      case 'PartialStatement': {
        const partial = node as hbs.AST.PartialStatement;
        const name = isPath(partial.name as Expression) ? (partial.name as Path).original : null;
        parameters(partial, 'default');
        if (name === null) return [node];
        const text = sources[name];
        if (text === undefined && !inline.has(name) && name !== '@partial-block') {
          return [
            write(
              inner.say,
              [textOf(`${place(node)}: there is no template ${name}; nothing is written`, node), numberOf(1, node)],
              node,
            ),
          ];
        }
        if (partial.indent === '' || text === undefined || !text.trimEnd().includes('\n')) return [node];
        const said = `${place(node)}: every line of ${name} is indented like the tag, not only its first`;
        return [write(inner.say, [textOf(said, node), numberOf(0, node)], node), node];
      }
      case 'PartialBlockStatement':
      case 'DecoratorBlock': {
        const block = node as hbs.AST.PartialBlockStatement;
        if (node.type === 'PartialBlockStatement') parameters(block, 'default');
        body(block.program);
        return [node];
      }
      default:
        return [node];
    }
  };
  const body = (program: hbs.AST.Program): void => {
    program.body = program.body.flatMap(statement);
  };
  body(program);
  const name = textOf(file, program);
  // Bytes in another encoding were decoded as U+FFFD and are written that way.
  const foreign = source.split('\n').findIndex((line) => line.includes('\ufffd')) + 1;
  if (foreign > 0) {
    const said = `${file}: line ${foreign}: not UTF-8; save the file as UTF-8`;
    program.body.unshift(write(inner.say, [textOf(said, program), numberOf(0, program)], program));
  }
  program.body = [write(inner.enter, [name], program), ...program.body, write(inner.leave, [name], program)];
  return program;
}
