import type { World } from '../../../src/sim/model.ts';
import { predicates } from './sentences.ts';

/** The text of a scenario. README.md describes it. */
export interface Scenario {
  readonly nodes: readonly string[];
  readonly networks: number;
  readonly lines: readonly Line[];
}

export type Line = { readonly number: number; readonly text: string } & (
  | { readonly kind: 'action'; readonly atMs: number; readonly act: (sim: World) => void }
  /** All sentences must be said, in any order. */
  | { readonly kind: 'must'; readonly byMs: number | null; readonly sentences: readonly string[] }
  | { readonly kind: 'never'; readonly untilMs: number; readonly sentences: readonly string[] }
);

export class ScenarioError extends Error {
  constructor(name: string, line: number, reason: string) {
    super(`${name}:${line}: ${reason}`);
    this.name = 'ScenarioError';
  }
}

export function parse(name: string, text: string): Scenario {
  let nodes: readonly string[] = [];
  let networks = 1;
  const lines: Line[] = [];
  for (const [index, written] of text.split('\n').entries()) {
    const line = written.replace(/#.*/, '').trim();
    if (line === '') continue;
    const number = index + 1;
    const fail = (reason: string): never => {
      throw new ScenarioError(name, number, reason);
    };
    const header = /^nodes ([a-z ]+?)(?:, each with (\d) addresses)?$/.exec(line);
    if (header !== null) {
      nodes = (header[1] ?? '').split(/ +/);
      networks = Number(header[2] ?? 1);
      continue;
    }
    if (nodes.length === 0) fail('the first line must name the nodes: "nodes a b c"');
    const timed = /^(at|by|until) ([\d.]+) s( never)?: (.*)$/.exec(line);
    const [, word, time, never, rest = line] = timed ?? [];
    const ms = Number(time) * 1_000;
    const base = { number, text: rest };
    if (word === 'at' && never === undefined) {
      lines.push({ ...base, kind: 'action', atMs: ms, act: actionOf(rest, nodes) ?? fail(`unknown action: ${rest}`) });
      continue;
    }
    if ((word === 'until') !== (never !== undefined)) fail('expected "at 5 s: …", "by 5 s: …" or "until 5 s never: …"');
    const sentences = sentencesIn(rest, nodes) ?? fail(`unknown sentence: ${rest}`);
    if (word === 'until') lines.push({ ...base, kind: 'never', untilMs: ms, sentences });
    else lines.push({ ...base, kind: 'must', byMs: word === 'by' ? ms : null, sentences });
  }
  return { nodes, networks, lines };
}

function actionOf(text: string, nodes: readonly string[]): ((sim: World) => void) | null {
  const [verb, ...words] = text.split(/ +/);
  const indices = words.filter((word) => nodes.includes(word)).map((word) => nodes.indexOf(word));
  const [first] = indices;
  const onlyNodes = indices.length === words.length && first !== undefined;
  if (verb === 'start' && onlyNodes) return (sim) => indices.forEach((index) => void sim.start(index));
  if (verb === 'kill' && onlyNodes) return (sim) => indices.forEach((index) => void sim.crash(index));
  if (text === 'reconnect') return separate(null);
  const paused = /^pause [a-z]+ for ([\d.]+) s$/.exec(text);
  if (paused !== null && first !== undefined) return (sim) => sim.pause(first, Number(paused[1]) * 1_000);
  const broken = /^break address (\d) of [a-z]+$/.exec(text);
  if (broken !== null && first !== undefined) {
    return (sim) => void sim.net.silent.add(sim.nodes[first]?.addrs[Number(broken[1]) - 1] ?? '');
  }
  if (verb !== 'separate') return null;
  const parts = words.join(' ').split(' from ');
  const groups = nodes.map((node) => parts.findIndex((part) => part.split(' ').includes(node)));
  return parts.length < 2 || groups.includes(-1) ? null : separate(groups);
}

const separate =
  (groups: readonly number[] | null) =>
  (sim: World): void => {
    sim.net.groups = groups;
  };

/** "a b lead epoch 1" gives "a leads epoch 1" and "b leads epoch 1". The end of a sentence may be missing. */
function sentencesIn(text: string, nodes: readonly string[]): string[] | null {
  const words = text.split(/ +/);
  const count = words.findIndex((word) => !nodes.includes(word));
  const subjects = words[0] === 'anybody' ? nodes : words.slice(0, count);
  const [verb = '', ...rest] = words.slice(Math.max(count, words[0] === 'anybody' ? 1 : 0));
  const singular = verb.endsWith('ch') ? `${verb}es` : `${verb}s`;
  const predicate = [count > 1 ? singular : verb, ...rest].join(' ');
  const known = predicates.some((each) => {
    const form = each.split(' ');
    return predicate.split(' ').every((word, index) => {
      const expected = form[index] ?? '';
      if (/^X,?$/.test(expected)) return nodes.includes(word.replace(',', ''));
      return expected === 'N' ? /^\d+$/.test(word) : word === expected;
    });
  });
  return known && subjects.length > 0 ? subjects.map((subject) => `${subject} ${predicate}`) : null;
}
