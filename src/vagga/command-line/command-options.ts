import { docopt } from 'docopt';
import { errorText } from '../../base/error-text.ts';

/** The parsed command line of a command that describes its options. */
export type ParsedOptions =
  | { readonly kind: 'options'; readonly environ: ReadonlyMap<string, string> }
  | { readonly kind: 'help'; readonly text: string }
  /** Exit code 121. */
  | { readonly kind: 'refused'; readonly message: string };

type Value = string | number | boolean | null | readonly string[];

/** Appends the built-in options to the user's text. They work only if the usage contains `[options]`. */
export function optionsText(
  command: { readonly name: string; readonly description: string | null; readonly options: string },
  supervise: boolean,
): string {
  const head = command.description?.trim() ?? `vagga ${command.name}`;
  const builtIn = [
    'Built-in options:',
    '  -h, --help             Show this help',
    ...(supervise
      ? [
          '  --only <names>...      Only the processes and tags with these names',
          '  --exclude <names>...   All but those with these names',
        ]
      : []),
  ];
  return `${head}\n\n${command.options.trimEnd()}\n\n${builtIn.join('\n')}\n`;
}

const optionsWord = '[options]';

/**
 * `-v, --verbose ...` in a description marks a repeatable option. The library recognizes this only in a usage pattern,
 * so this function inserts the option next to `[options]`. `added` is the inserted text.
 */
function withRepeated(doc: string): { readonly doc: string; readonly added: string } {
  const [usage = ''] = /^usage:.*(?:\n(?!\s*\n).*)*/im.exec(doc) ?? [];
  const repeated: string[] = [];
  const described = doc.replace(
    /^([ \t]*)(-[^\n]*?)[ \t]+\.\.\.(?=[ \t]{2}|[ \t]*$)/gm,
    (_, indent: string, option: string) => {
      const name = /--[\w-]+/.exec(option)?.[0] ?? option.slice(0, 2);
      const value = /[ =](<[^>]+>|[A-Z][A-Z\d_-]*)(?=$|[ ,])/.exec(option)?.[1];
      if (!usage.includes(name)) repeated.push(`[${name}${value === undefined ? '' : `=${value}`}]...`);
      return indent + option;
    },
  );
  const added = repeated.map((each) => ` ${each}`).join('');
  return { doc: described.replace(usage, () => usage.replaceAll(optionsWord, optionsWord + added)), added };
}

/** Parses `args` with the docopt text of the command `name`. */
export function parseOptions(name: string, doc: string, args: readonly string[]): ParsedOptions {
  const end = args.indexOf('--');
  const before = end === -1 ? args : args.slice(0, end);
  if (before.some((arg) => arg === '--help' || arg === '-h')) return { kind: 'help', text: doc };
  let values: Readonly<Record<string, Value>>;
  const repeatable = withRepeated(doc);
  try {
    // In the usage `vagga NAME`, docopt treats `vagga` as the program and NAME as its subcommand.
    values = docopt(repeatable.doc, { argv: [name, ...args], help: false, exit: false }) as Readonly<
      Record<string, Value>
    >;
  } catch (error) {
    const usage = errorText(error).replaceAll(optionsWord + repeatable.added, optionsWord);
    const unknown = before.find((arg) => /^--?[A-Za-z]/.test(arg) && !doc.includes(arg.split('=', 1)[0] ?? arg));
    return { kind: 'refused', message: unknown === undefined ? usage : `Unknown flag: '${unknown}'\n\n${usage}` };
  }
  const environ = new Map<string, string>();
  for (const [key, value] of Object.entries(values)) {
    const word = key.replace(/^-+|^<|>$/g, '');
    if (key === name && value === true) continue;
    const suffix = word.toUpperCase().replaceAll('-', '_');
    environ.set(`VAGGAOPT_${suffix}`, raw(value));
    environ.set(`VAGGACLI_${suffix}`, again(key, value));
  }
  return { kind: 'options', environ };
}

/** Formats a value for programs: `true` or empty, a count, a value, or values separated by spaces. */
function raw(value: Value): string {
  if (value === null || value === false || value === 0) return '';
  return Array.isArray(value) ? value.join(' ') : String(value);
}

/** Formats a value as command-line arguments. */
function again(key: string, value: Value): string {
  const isFlag = key.startsWith('-');
  if (value === null || value === false || value === 0) return '';
  if (value === true) return isFlag ? key : shellQuoted(key);
  if (typeof value === 'number') {
    if (!isFlag) return Array<string>(value).fill(shellQuoted(key)).join(' ');
    return key.startsWith('--') ? Array<string>(value).fill(key).join(' ') : `-${key.slice(1).repeat(value)}`;
  }
  const words = typeof value === 'string' ? [value] : value;
  if (words.length === 0) return '';
  return [...(isFlag ? [key] : []), ...words.map(shellQuoted)].join(' ');
}

/** Quotes a word for any POSIX shell. */
export function shellQuoted(word: string): string {
  return /^[\w@%+=:,./-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`;
}
