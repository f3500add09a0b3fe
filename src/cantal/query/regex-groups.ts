import { compile, contains, holds, type Instruction, maxPatternLength } from './regex.ts';
import { Bad, parseRegex } from './regex-syntax.ts';

/** What the groups of a match contain: the whole text first, '' for a group that took no part. */
export interface Groups {
  readonly values: readonly string[];
  /** By name and by number. */
  get(name: string): string;
}

export type GroupsResult =
  /** Returns null if the pattern does not match the whole text. */
  | { readonly kind: 'regex'; readonly groupsOf: (text: string) => Groups | null }
  | { readonly kind: 'bad'; readonly reason: string };

/** As compileRegex(), for patterns whose groups are used. They must match the whole text. */
export function compileGroups(pattern: string): GroupsResult {
  if (pattern.length > maxPatternLength) return { kind: 'bad', reason: `longer than ${maxPatternLength} characters` };
  try {
    const { root, groups } = parseRegex(pattern);
    const program = compile(root, true);
    const groupsOf = (text: string): Groups | null => {
      const chars = [...text];
      const slots = matchWhole(program, chars, groups.length);
      if (slots === null) return null;
      const own = groups.map((_, index) => chars.slice(slots[2 * index], slots[2 * index + 1]).join(''));
      const values = [text, ...own];
      const indexOf = (name: string): number => (/^\d+$/.test(name) ? Number(name) : groups.indexOf(name) + 1 || -1);
      return { values, get: (name) => values[indexOf(name)] ?? '' };
    };
    return { kind: 'regex', groupsOf };
  } catch (error) {
    if (error instanceof Bad) return { kind: 'bad', reason: error.message };
    throw error;
  }
}

interface Thread {
  readonly at: number;
  readonly slots: readonly number[];
}

/**
 * Follows all alternatives at once, in order of their priority, each with the positions of its groups (Pike's
 * algorithm). Returns the positions of the first one that matches, as Perl and RE2 do.
 */
function matchWhole(
  program: readonly Instruction[],
  chars: readonly string[],
  groups: number,
): readonly number[] | null {
  const codes = chars.map((char) => char.codePointAt(0) ?? 0);
  let threads: Thread[] = [];
  let reached = new Set<number>();

  const follow = (at: number, slots: readonly number[], position: number, into: Thread[]): void => {
    const pending: Thread[] = [{ at, slots }];
    for (let thread = pending.pop(); thread !== undefined; thread = pending.pop()) {
      if (reached.has(thread.at)) continue;
      reached.add(thread.at);
      const instruction = program[thread.at];
      switch (instruction?.kind) {
        case 'jump':
          pending.push({ at: instruction.to, slots: thread.slots });
          break;
        case 'split':
          pending.push({ at: instruction.second, slots: thread.slots }, { at: instruction.first, slots: thread.slots });
          break;
        case 'save':
          pending.push({ at: thread.at + 1, slots: thread.slots.with(instruction.slot, position) });
          break;
        case 'assert':
          if (holds(instruction.assertion, codes, position)) pending.push({ at: thread.at + 1, slots: thread.slots });
          break;
        case 'set':
        case 'match':
          into.push(thread);
          break;
        default:
          break;
      }
    }
  };

  follow(0, new Array<number>(2 * groups).fill(0), 0, threads);
  for (const [position, code] of codes.entries()) {
    const next: Thread[] = [];
    reached = new Set();
    for (const { at, slots } of threads) {
      const instruction = program[at];
      if (instruction?.kind === 'set' && contains(instruction.set, code)) follow(at + 1, slots, position + 1, next);
    }
    threads = next;
  }
  return threads.find(({ at }) => program[at]?.kind === 'match')?.slots ?? null;
}
