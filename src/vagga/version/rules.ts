import { defaultRules, parseRule, type Rule } from './glob-rules.ts';
import { compileRustRegex, type RustRegex } from './rust-regex.ts';

/** The ways in which !Copy, !Depends and !Build select files. */
export interface Selection {
  readonly ignoreRegex: string | null;
  readonly includeRegex: string | null;
  readonly rules: readonly string[];
  readonly noDefaultRules: boolean;
}

/** Paths are relative to the source, such as `a/b`. The source itself is always included and never tested. */
export interface Judge {
  /** Whether the path itself is selected. Parents of selected paths are included automatically. */
  takes(path: string, isFolder: boolean): boolean;
  /** Whether nothing below this folder can be selected, so that the walk can skip it. */
  prunes(folder: string): boolean;
  readonly warnings: readonly string[];
}

export type CompiledSelection =
  { readonly kind: 'judge'; readonly judge: Judge } | { readonly kind: 'invalid'; readonly message: string };

export const defaultIgnoreRegex = '(^|/)\\.(git|hg|svn|vagga)($|/)|~$|\\.bak$|\\.orig$|^#.*#$';

export function compileSelection(selection: Selection): CompiledSelection {
  const { ignoreRegex, includeRegex, rules, noDefaultRules } = selection;
  const byRegex = ignoreRegex !== null || includeRegex !== null;
  if (rules.length > 0 && byRegex) {
    return { kind: 'invalid', message: 'rules and a regex; expected one of the two ways to choose files' };
  }
  if (rules.length > 0) return compileRules(rules, !noDefaultRules);
  if (noDefaultRules && !byRegex) return compileRules([], false);
  return compileRegexes(includeRegex, ignoreRegex ?? defaultIgnoreRegex);
}

/** !Build supports only rules, and has no default rules. */
export function compileRules(texts: readonly string[], withDefaults: boolean): CompiledSelection {
  // Later rules win, so the default rules must come last to apply inside included folders.
  const all: Rule[] = [];
  for (const text of [...(texts.length === 0 ? ['/'] : texts), ...(withDefaults ? defaultRules : [])]) {
    const parsed = parseRule(text);
    if (parsed.kind === 'invalid') return parsed;
    all.push(parsed.rule);
  }
  let runs: readonly Run[];
  try {
    runs = sameSense(all);
  } catch (error) {
    if (!(error instanceof TooLarge)) throw error;
    return { kind: 'invalid', message: error.message };
  }
  const warnings = all.some(({ takes }) => takes)
    ? []
    : ["You didn't add any include rules: nothing is taken; add one that starts with /, as /src/"];
  return {
    kind: 'judge',
    judge: {
      takes: (path, isFolder) =>
        runs.find((run) => (isFolder ? run.folder : run.file)?.matches(path) === true)?.takes === true,
      prunes(folder) {
        for (const { takes, folder: regex, mayBegin } of runs) {
          if (takes && mayBegin.matches(folder)) return false;
          if (!takes && regex?.matches(folder) === true) return true;
        }
        return true;
      },
      warnings,
    },
  };
}

class TooLarge extends Error {}

function either(sources: readonly string[]): RustRegex {
  const compiled = compileRustRegex(`(?s)${sources.map((each) => `(?:${each})`).join('|')}`);
  if (compiled.kind === 'invalid') throw new TooLarge('rules: too many or too long');
  return compiled.regex;
}

interface Run {
  readonly takes: boolean;
  readonly file: RustRegex;
  readonly folder: RustRegex | null;
  readonly mayBegin: RustRegex;
}

/** Merges adjacent rules with the same effect into one regex, as their order does not matter. Last group first. */
function sameSense(rules: readonly Rule[]): readonly Run[] {
  const groups: Rule[][] = [];
  for (const rule of rules.toReversed()) {
    const last = groups.at(-1);
    if (last?.[0]?.takes === rule.takes) last.push(rule);
    else groups.push([rule]);
  }
  return groups.map((group) => {
    const folders = group.flatMap(({ folder }) => folder ?? []);
    return {
      takes: group[0]?.takes === true,
      file: either(group.map(({ file }) => file)),
      folder: folders.length === 0 ? null : either(folders),
      mayBegin: either(group.map(({ mayBegin }) => mayBegin)),
    };
  });
}

/** Selects the paths that match `include` and do not match `ignore`. */
function compileRegexes(include: string | null, ignore: string): CompiledSelection {
  const included = include === null ? null : compileRustRegex(include);
  const ignored = compileRustRegex(ignore);
  if (included?.kind === 'invalid') return { kind: 'invalid', message: `include-regex: ${included.message}` };
  if (ignored.kind === 'invalid') return { kind: 'invalid', message: `ignore-regex: ${ignored.message}` };
  const includes = included?.regex ?? everything;
  return {
    kind: 'judge',
    judge: {
      takes: (path) => includes.matches(path) && !ignored.regex.matches(path),
      prunes: (folder) => ignored.regex.matchesWhateverFollows(`${folder}/`),
      warnings: [],
    },
  };
}

const everything: RustRegex = { matches: () => true, matchesWhateverFollows: () => true };
