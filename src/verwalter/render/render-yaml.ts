import { constants } from 'node:os';
import { isMap, isScalar, isSeq } from 'yaml';
import { FileError, parseYamlText, type YamlText } from '../configuration/yaml-text.ts';
import type { RenderStyle } from './handlebars.ts';
import { pathPattern } from './path-pattern.ts';
import {
  commandNames,
  type FileRights,
  innerCommands,
  type RenderCommand,
  stagingName,
  textsOf,
  unknownName,
} from './render-command.ts';

/** A validated `*.render.yaml`. */
export interface RenderFile {
  readonly file: string;
  /** Name → template, relative to this file. */
  readonly templates: Readonly<Record<string, string>>;
  readonly commands: readonly RenderCommand[];
  /** Whether a failure rolls back the writes of these commands; default true. */
  readonly rollback: boolean;
  readonly style: RenderStyle;
}

const defaultSource = '{{ tmp_file }}';

/** Throws FileError with file, line and key. */
export function parseRenderFile(file: string, text: string): RenderFile {
  const yaml = parseYamlText(file, text);
  const top = fields(yaml, yaml.root, '', ['templates', 'commands', 'rollback', 'strict', 'escape']);
  for (const key of ['templates', 'commands']) {
    if (!top.has(key)) yaml.fail(yaml.root, `${key}: the key is missing`);
  }
  const templates: Record<string, string> = {};
  for (const [name, node] of fields(yaml, top.get('templates'), 'templates', null)) {
    if (!/^\w+$/.test(name)) yaml.fail(node, `templates.${name}: a name has only letters, digits and _`);
    const path = string(yaml, node, `templates.${name}`);
    if (path.startsWith('/') || path.split('/').includes('..')) {
      yaml.fail(node, `templates.${name}: ${path} is not a path below this file's folder`);
    }
    if (!/\.(hbs|handlebars)$/.test(path)) {
      yaml.fail(node, `templates.${name}: ${path}: only Handlebars templates (.hbs, .handlebars) are known`);
    }
    templates[name] = path;
  }
  const one = <T>(key: string, values: readonly T[]): T | undefined => {
    const node = top.get(key);
    if (node === undefined) return undefined;
    const value = values.find((each) => isScalar(node) && node.value === each);
    return value ?? yaml.fail(node, `${key}: ${values.join(' or ')}`);
  };
  const rollback = one('rollback', [true, false]);
  const strict = one('strict', [true, false]);
  const escaping = one('escape', ['html', 'none'] as const);
  const parsed: RenderFile = {
    file,
    templates,
    commands: commands(yaml, top.get('commands'), 'commands', 'top'),
    rollback: rollback ?? true,
    style: { ...(strict === undefined ? {} : { strict }), ...(escaping === undefined ? {} : { escape: escaping }) },
  };
  checkNames(parsed, file);
  return parsed;
}

function fields(yaml: YamlText, node: unknown, path: string, known: readonly string[] | null): Map<string, unknown> {
  const label = path === '' ? '' : `${path}: `;
  const result = new Map<string, unknown>();
  if (node === null || (isScalar(node) && node.value === null)) return result;
  if (!isMap(node)) return yaml.fail(node, `${label}not a mapping`);
  for (const pair of node.items) {
    const written = String(isScalar(pair.key) ? pair.key.value : pair.key);
    // As in the original, such keys only hold anchors.
    if (known !== null && written.startsWith('_')) continue;
    const key = written.replaceAll('-', '_');
    const where = path === '' ? key : `${path}.${key}`;
    if (known !== null && !known.includes(key)) {
      yaml.fail(pair.key, `${where}: unknown key (known: ${known.join(', ')})`);
    }
    if (result.has(key)) yaml.fail(pair.key, `${where}: the key is there twice`);
    result.set(key, pair.value);
  }
  return result;
}

function string(yaml: YamlText, node: unknown, path: string): string {
  if (isScalar(node)) {
    if (typeof node.value === 'string') return node.value;
    // Use the source text of an argument, so that 0644, 1.10 and true stay as written.
    if (typeof node.value === 'number' || typeof node.value === 'boolean') return node.source ?? String(node.value);
  }
  return yaml.fail(node, `${path}: not a text`);
}

function strings(yaml: YamlText, node: unknown, path: string): string[] {
  if (!isSeq(node)) return yaml.fail(node, `${path}: not a list`);
  return node.items.map((item, index) => string(yaml, item, `${path}[${index}]`));
}

/** The context of a command list. `!Atomic` and `!Condition` are allowed only at the top level. */
type Around = 'top' | 'Condition' | 'Atomic';

function commands(yaml: YamlText, node: unknown, path: string, around: Around): RenderCommand[] {
  if (node === null || node === undefined || (isScalar(node) && node.value === null)) return [];
  if (!isSeq(node)) return yaml.fail(node, `${path}: not a list`);
  return node.items.map((item, index) => command(yaml, item, `${path}[${index}]`, around));
}

/** Access to the values of a command's keys. */
interface Keys {
  readonly has: (key: string) => boolean;
  readonly node: (key: string) => unknown;
  /** Fails if the key is missing. */
  readonly text: (key: string) => string;
}

function keysOf(yaml: YamlText, node: unknown, path: string, known: readonly string[]): Keys {
  const found = fields(yaml, node, path, known);
  return {
    has: (key) => found.has(key),
    node: (key) => found.get(key),
    text: (key) =>
      found.has(key)
        ? string(yaml, found.get(key), `${path}.${key}`)
        : yaml.fail(node, `${path}.${key}: the key is missing`),
  };
}

function command(yaml: YamlText, node: unknown, at: string, around: Around): RenderCommand {
  const tag = (node as { tag?: string } | null)?.tag ?? '';
  const name = tag.startsWith('!') ? tag.slice(1) : '';
  const line = yaml.lineOf(node);
  const path = `${at} !${name}`;
  switch (name) {
    case 'Cmd':
    case 'RootCommand':
    case 'Check': {
      const [program, ...args] = strings(yaml, node, path);
      if (program === undefined || program === '') return yaml.fail(node, `${path}: no program`);
      return { kind: name, line, argv: [program, ...args] };
    }
    case 'Sh':
      return { kind: name, line, script: string(yaml, node, path) };
    case 'Copy': {
      const keys = keysOf(yaml, node, path, ['src', 'dest', ...rightsKeys]);
      const dest = keys.text('dest');
      if (dest.endsWith('/')) yaml.fail(keys.node('dest'), `${path}.dest: must name a file`);
      return { kind: name, line, src: source(keys), dest, rights: rights(yaml, keys, path) };
    }
    case 'SplitText': {
      const keys = keysOf(yaml, node, path, ['section', 'validate', 'src', 'dest', ...rightsKeys]);
      const section = regex(yaml, keys, 'section', path);
      if (new RegExp(`${section.source}|`, section.flags).exec('')?.length === 1) {
        yaml.fail(keys.node('section'), `${path}.section: has no group ( ) for the name of a part`);
      }
      const dest = keys.text('dest');
      if (dest.split('(*)').length !== 2)
        yaml.fail(keys.node('dest'), `${path}.dest: must contain (*) once, for the name of a part`);
      const validate = regex(yaml, keys, 'validate', path);
      return { kind: name, line, section, validate, src: source(keys), dest, rights: rights(yaml, keys, path) };
    }
    case 'CleanFiles': {
      const keys = keysOf(yaml, node, path, ['pattern', 'keep_list']);
      const pattern = keys.text('pattern');
      const compiled = pathPattern(pattern);
      if ('problem' in compiled) yaml.fail(keys.node('pattern'), `${path}.pattern: ${compiled.problem}`);
      return { kind: name, line, pattern, keepList: keys.text('keep_list') };
    }
    case 'Lithos': {
      const keys = keysOf(yaml, node, path, ['sandbox', 'src']);
      return { kind: name, line, sandbox: keys.text('sandbox'), src: source(keys) };
    }
    case 'PeekLog':
      return { kind: name, line, log: string(yaml, node, path) };
    case 'Signal': {
      const keys = keysOf(yaml, node, path, ['pidfile', 'signal']);
      const word = keys.text('signal').toUpperCase();
      const signal = word.startsWith('SIG') ? word : `SIG${word}`;
      if (!Object.hasOwn(constants.signals, signal))
        yaml.fail(keys.node('signal'), `${path}.signal: no signal ${word}`);
      return { kind: name, line, pidfile: keys.text('pidfile'), signal: signal as NodeJS.Signals };
    }
    case 'Atomic': {
      if (around !== 'top') return yaml.fail(node, `${path}: not within a !${around}`);
      const keys = keysOf(yaml, node, path, ['dest', 'commands']);
      const dest = keys.text('dest');
      if (dest.endsWith('/'))
        yaml.fail(keys.node('dest'), `${path}.dest: must not end with /, because it is a symlink`);
      return { kind: name, line, dest, commands: commands(yaml, keys.node('commands'), `${path}.commands`, name) };
    }
    case 'Condition': {
      if (around !== 'top') return yaml.fail(node, `${path}: not within another !${around}`);
      const keys = keysOf(yaml, node, path, ['files_changed', 'dirs_changed', 'vars_changed', 'commands']);
      const list = (key: string): string[] => (keys.has(key) ? strings(yaml, keys.node(key), `${path}.${key}`) : []);
      const [filesChanged, dirsChanged, varsChanged] = ['files_changed', 'dirs_changed', 'vars_changed'].map(list) as [
        string[],
        string[],
        string[],
      ];
      if (filesChanged.length + dirsChanged.length + varsChanged.length === 0) {
        return yaml.fail(node, `${path}: files_changed, dirs_changed or vars_changed is needed`);
      }
      const inner = commands(yaml, keys.node('commands'), `${path}.commands`, name);
      return { kind: name, line, filesChanged, dirsChanged, varsChanged, commands: inner };
    }
    default:
      return yaml.fail(
        node,
        name === '' ? `${at}: a command begins with a tag such as !Cmd` : `${path}: unknown command`,
      );
  }
}

function source(keys: Keys): string {
  return keys.has('src') ? keys.text('src') : defaultSource;
}

function regex(yaml: YamlText, keys: Keys, key: string, path: string): RegExp {
  const text = keys.text(key);
  try {
    return new RegExp(text, 'u');
  } catch (error) {
    return yaml.fail(keys.node(key), `${path}.${key}: ${(error as Error).message}`);
  }
}

const rightsKeys = ['mode', 'owner', 'group'] as const;

function rights(yaml: YamlText, keys: Keys, path: string): FileRights {
  return {
    mode: mode(yaml, keys.node('mode'), `${path}.mode`),
    owner: keys.has('owner') ? keys.text('owner') : null,
    group: keys.has('group') ? keys.text('group') : null,
  };
}

/**
 * Octal as in chmod(1): 0644, 0o644 and "644" are equivalent. The original reads a plain number as decimal. We do the
 * same if the octal value would give others a permission that the owner lacks, so 420 means 0644.
 */
function mode(yaml: YamlText, node: unknown, path: string): number | null {
  if (node === undefined) return null;
  const source = isScalar(node) ? (node.source ?? String(node.value)) : '';
  const digits = /^(?:0o?)?([0-7]{1,4})$/.exec(source)?.[1];
  const octal = digits === undefined ? null : Number.parseInt(digits, 8);
  const isPlain = isScalar(node) && typeof node.value === 'number' && /^[1-9]\d*$/.test(source);
  const decimal = isPlain && Number(source) <= 0o777 ? Number(source) : null;
  if (decimal !== null && (octal === null || !isUsual(octal)) && isUsual(decimal)) return decimal;
  return octal ?? yaml.fail(node, `${path}: not an octal mode`);
}

/** True if the owner has every permission that the group and others have. */
function isUsual(rights: number): boolean {
  const owner = (rights >> 6) & 7;
  return ((rights | (rights >> 3)) & 7 & ~owner) === 0;
}

function checkNames(render: RenderFile, file: string): void {
  const names = Object.keys(render.templates);
  const known = new Set<string>([...commandNames, ...names.flatMap((name) => [`files.${name}`, `templates.${name}`])]);
  if (names.length === 1) known.add('tmp_file');
  const check = (list: readonly RenderCommand[], allowed: ReadonlySet<string>): void => {
    for (const each of list) {
      for (const text of textsOf(each)) {
        const name = unknownName(text, allowed);
        if (name === null) continue;
        const hint = `known: ${[...allowed].join(', ')}`;
        throw new FileError({ file, line: each.line, text: `!${each.kind}: unknown name {{ ${name} }} (${hint})` });
      }
      check(innerCommands(each), each.kind === 'Atomic' ? new Set([...allowed, stagingName]) : allowed);
    }
  };
  check(render.commands, known);
}
