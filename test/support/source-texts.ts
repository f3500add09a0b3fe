// The texts that source code can print: its string literals, without its comments.
import { parseAst } from 'vite';

/** Stands for a value that the program inserts. */
export const hole = '\u{fffc}';

export function textsOfTypeScript(source: string, lang: 'ts' | 'tsx'): readonly string[] {
  const texts: string[] = [];
  const visit = (node: unknown): void => {
    if (typeof node !== 'object' || node === null) return;
    const text = textOf(node as Node);
    if (text !== null) texts.push(text);
    Object.values(node).forEach(visit);
  };
  visit(parseAst(source, { lang }));
  return texts;
}

/** The fields of ESTree that have text. */
interface Node {
  readonly type?: string;
  readonly value?: unknown;
  readonly quasis?: readonly { readonly value: { readonly cooked: string | null } }[];
  readonly children?: readonly Node[];
  readonly callee?: { readonly name?: string };
  readonly arguments?: readonly Node[];
}

function textOf({ type, value, quasis, children, callee, arguments: args = [] }: Node): string | null {
  if (type === 'Literal') return typeof value === 'string' ? value : null;
  if (quasis) return quasis.map((each) => each.value.cooked).join(hole);
  if (children)
    return children.map((each) => (each.type === 'JSXText' ? `${each.value}`.replace(/\s+/g, ' ') : hole)).join('');
  // The structured commands of src/base/advice.ts.
  const words = () => args.map(wordOf).join(' ');
  if (callee?.name === 'stellwerk') return `stellwerk ${words()}`;
  return callee?.name === 'command' ? words() : null;
}

function wordOf({ type, value }: Node): unknown {
  return type === 'Literal' ? value : type === 'SpreadElement' ? '…' : hole;
}

const luaToken =
  /--\[(=*)\[.*?\]\1\]|--[^\n]*|\[(=*)\[(?<long>.*?)\]\2\]|(['"])(?<short>(?:\\.|[^\\])*?)\4(?<joined>\s*\.\.)?/gs;

export function textsOfLua(source: string): readonly string[] {
  return [...source.matchAll(luaToken)].flatMap(({ groups: { long, short, joined } = {} }) => {
    const text = long ?? short?.replaceAll('\\n', '\n');
    return text === undefined ? [] : text.replace(/%[\d.]*[sdqfx]/g, hole) + (joined ? hole : '');
  });
}
