// The flags of instructions, such as `--from=build`.
import { Mistake } from './mistake.ts';
import { nameAndValue, quotedWords } from './words.ts';

/** The values of each flag that is present. A switch has `true` or `false`. */
export type Flags = Readonly<Partial<Record<string, readonly string[]>>>;

type Kind = 'switch' | 'value' | 'list';

const copyFlags = { chown: 'value', chmod: 'value', link: 'switch', exclude: 'list' } as const;

const known: Readonly<Partial<Record<string, Readonly<Record<string, Kind>>>>> = {
  FROM: { platform: 'value' },
  RUN: { mount: 'list', network: 'value', security: 'value', device: 'list' },
  COPY: { ...copyFlags, from: 'value', parents: 'switch' },
  ADD: { ...copyFlags, checksum: 'value', unpack: 'switch', 'keep-git-dir': 'switch' },
  HEALTHCHECK: {
    interval: 'value',
    timeout: 'value',
    'start-period': 'value',
    'start-interval': 'value',
    retries: 'value',
  },
};

/** Separates the leading flags from the other arguments. */
export function readFlags(keyword: string, text: string, escapeCharacter: string): { flags: Flags; rest: string } {
  const flags: Record<string, readonly string[]> = {};
  let rest = text;
  while (rest.startsWith('--')) {
    const [word = ''] = quotedWords(rest, escapeCharacter);
    rest = rest.slice(word.length).trimStart();
    if (word === '--') break;
    const [name, value] = nameAndValue(unquote(word.slice(2), escapeCharacter));
    const kind = kindOf(keyword, name);
    if (kind !== 'list' && name in flags) throw new Mistake(`--${name} is given twice`);
    flags[name] = [...(flags[name] ?? []), checkedValue(name, kind, value)];
  }
  return { flags, rest };
}

function kindOf(keyword: string, name: string): Kind {
  const kinds = Object.entries(known[keyword] ?? {});
  const kind = kinds.find(([each]) => each === name)?.[1];
  if (kind !== undefined) return kind;
  const choice = kinds.length === 0 ? '' : `; it has ${kinds.map(([each]) => `--${each}`).join(', ')}`;
  throw new Mistake(`${keyword} has no flag --${name}${choice}`);
}

function checkedValue(name: string, kind: Kind, value: string | null): string {
  if (kind !== 'switch') {
    if (value === null) throw new Mistake(`--${name} needs a value: --${name}=VALUE`);
    return value;
  }
  const state = value?.toLowerCase() ?? 'true';
  if (state !== 'true' && state !== 'false') throw new Mistake(`--${name} must be true or false`);
  return state;
}

/** Variables remain, even those in single quotes. They are substituted later. */
function unquote(word: string, escapeCharacter: string): string {
  let result = '';
  let quote = '';
  for (let index = 0; index < word.length; index++) {
    const character = word.charAt(index);
    if (character === escapeCharacter) result += word.charAt(++index);
    else if (character === quote) quote = '';
    else if (quote === '' && (character === '"' || character === "'")) quote = character;
    else result += character;
  }
  return result;
}
