import Handlebars from 'handlebars';
import { stringify } from 'yaml';
import { canonicalJson } from '../../base/canonical-json.ts';
import { isObject, type Json } from '../../base/json.ts';
import { blockPlace, type Place, rootPlace, upwards } from './template-paths.ts';
import { inner, parseTemplate } from './template-source.ts';

type Environment = ReturnType<typeof Handlebars.create>;

/** A template failure, with the line that Handlebars reports. */
export class TemplateError extends Error {}

export interface RenderStyle {
  /** Treat a missing variable as an error instead of an empty string with a warning. */
  readonly strict?: boolean;
  /** Whether `{{x}}` escapes & < > " for HTML. If unset, they are written unchanged with a warning. */
  readonly escape?: 'html' | 'none';
}

export interface TemplateSet {
  /** `note` receives `{{log}}` output and warnings, each once. Throws TemplateError. */
  render(path: string, variables: unknown, style?: RenderStyle, note?: (text: string) => void): string;
}

function text(value: unknown): string {
  return value === null || value === undefined ? '' : String(value);
}

/** Helpers get the options record of Handlebars as last argument. */
function operands(args: unknown[]): unknown[] {
  return args.slice(0, -1);
}

function compare(name: string, test: (a: number | string, b: number | string) => boolean) {
  return (a: unknown, b: unknown) => {
    if (typeof a === 'number' && typeof b === 'number') return test(a, b);
    if (typeof a === 'string' && typeof b === 'string') return test(a, b);
    throw new TemplateError(`${name}: ${typeof a} and ${typeof b} cannot be compared`);
  };
}

function number(name: string, value: unknown): number {
  if (typeof value === 'number') return value;
  throw new TemplateError(`${name}: ${typeof value} is not a number`);
}

/** As in the original, a missing value, 0, an empty string, an empty list and an empty map are false. */
function isTrue(value: unknown): boolean {
  if (Array.isArray(value)) return value.length > 0;
  return isObject(value) ? Object.keys(value).length > 0 : Boolean(value);
}

/** Formats a value for `{{x}}`. Lists use YAML syntax. */
function shown(value: unknown): string {
  if (Array.isArray(value)) return `[${value.map((item) => `${shown(item)}, `).join('')}]`;
  return isObject(value) ? '[object]' : text(value);
}

/** Long enough for the instances of a node, short enough that a typing error does not fill the memory. */
const maxRange = 100_000;

const helpers: Readonly<Record<string, (...args: never[]) => unknown>> = {
  json: (value: Json) => canonicalJson(value ?? null),
  yaml: (value: Json) => stringify(value ?? null, { sortMapEntries: true }).trimEnd(),
  quote: (value: unknown) => JSON.stringify(text(value)),
  shell_quote: (value: unknown) => `'${text(value).replaceAll("'", "'\\''")}'`,
  eq: (a: unknown, b: unknown) => a === b,
  ne: (a: unknown, b: unknown) => a !== b,
  lt: compare('lt', (a, b) => a < b),
  gt: compare('gt', (a, b) => a > b),
  and: (...args: unknown[]) => operands(args).every(isTrue),
  or: (...args: unknown[]) => operands(args).some(isTrue),
  not: (value: unknown) => !isTrue(value),
  default: (value: unknown, otherwise: unknown) => (value === undefined || value === null ? otherwise : value),
  join: (list: unknown, separator: unknown) => {
    if (!Array.isArray(list)) throw new TemplateError('join: not a list');
    return list.map(text).join(typeof separator === 'string' ? separator : ',');
  },
  keys: (value: unknown) => (isObject(value) ? Object.keys(value).sort() : []),
  sort: (list: unknown) => {
    if (!Array.isArray(list)) throw new TemplateError('sort: not a list');
    const numbers = list.every((item) => typeof item === 'number');
    return [...list].sort(numbers ? (a, b) => a - b : (a, b) => (text(a) < text(b) ? -1 : text(a) > text(b) ? 1 : 0));
  },
  range: (...args: unknown[]) => {
    const [a, b] = operands(args);
    const from = b === undefined ? 0 : number('range', a);
    const to = number('range', b === undefined ? a : b);
    if (to - from > maxRange) throw new TemplateError(`range: longer than ${maxRange}`);
    return Array.from({ length: Math.max(0, Math.ceil(to - from)) }, (_, index) => from + index);
  },
  add: (...args: unknown[]) => operands(args).reduce((sum: number, value) => sum + number('add', value), 0),
};

/** Handlebars compares block contexts with `!=`, so a record without a prototype needs a string conversion. */
const comparable: object = Object.create(null, { [Symbol.toPrimitive]: { value: () => '[object]' } });
function context(value: unknown): unknown {
  return isObject(value) && Object.getPrototypeOf(value) === null
    ? Object.assign(Object.create(comparable), value)
    : value;
}

type Options = Handlebars.HelperOptions & { readonly data: { at?: Place } };

/** Builds the options for a block's body, including its location for resolving parent paths. */
function within(options: Options, key: string | null): { data: unknown; blockParams: unknown[] } {
  const data = Handlebars.createFrame(options.data) as { at?: Place };
  data.at = blockPlace(options.data.at ?? rootPlace, String(options.hash[' path'] ?? ''), key);
  return { data, blockParams: [] };
}

const blocks: Readonly<Record<string, (this: unknown, value: unknown, options: Options) => string>> = {
  if(value, options) {
    const is = value === 0 && options.hash.includeZero === true ? true : isTrue(value);
    return is ? options.fn(this) : options.inverse(this);
  },
  unless(value, options) {
    const is = value === 0 && options.hash.includeZero === true ? true : isTrue(value);
    return is ? options.inverse(this) : options.fn(this);
  },
  with(value, options) {
    if (!isTrue(value)) return options.inverse(this);
    return options.fn(context(value), { ...within(options, null), blockParams: [value] });
  },
  /** Sort by key, so that the output does not depend on insertion order. */
  each(value, options) {
    if (!isTrue(value) || typeof value !== 'object') return options.inverse(this);
    const isList = Array.isArray(value);
    const keys = isList ? [...value.keys()] : Object.keys(value as object).sort();
    return keys
      .map((key, index) => {
        const item = (value as Record<string | number, unknown>)[key];
        const inside = within(options, String(key));
        Object.assign(inside.data as object, { key, index, first: index === 0, last: index === keys.length - 1 });
        // For a map, the original passes the key first.
        const two = (options.fn as unknown as { blockParams?: number }).blockParams === 2;
        return options.fn(context(item), { ...inside, blockParams: isList || !two ? [item, key] : [key, item] });
      })
      .join('');
  },
};

/** Deeper than any real nesting of partials, but shallow enough for the stack. */
const maxPartials = 50;
const htmlNames: Readonly<Record<string, string>> = { '&': '&amp;', '<': '&lt;', '>': '&gt;', '"': '&quot;' };

/** Compiles all templates of a role, keyed by relative path. Each is also available as a partial under that path. */
export function compileTemplates(sources: Readonly<Record<string, string>>): TemplateSet {
  const environment: Environment = Handlebars.create();
  let style: RenderStyle = {};
  let note: (text: string) => void = () => {};
  let variables: unknown;
  let open: string[] = [];
  const missing = (where: string): void => {
    const problem = `${where}: there is no such variable`;
    if (style.strict === true) throw new TemplateError(problem);
    note(`warning: ${problem}; nothing is written`);
  };

  const own: Readonly<Record<string, (...args: never[]) => unknown>> = {
    ...helpers,
    ...blocks,
    raw: (options: Options) => options.fn(variables),
    log: (...args: unknown[]) => void note(`log: ${operands(args).map(shown).join(' ')}`),
    lookup: (object: unknown, key: unknown) => {
      if (Array.isArray(object)) return object[Number(key)];
      return isObject(object) && Object.hasOwn(object, text(key)) ? object[text(key)] : undefined;
    },
    [inner.print]: (value: unknown, where: string, escaped: boolean) => {
      if (value === undefined) missing(where);
      const written = shown(value);
      if (!escaped || style.escape === 'none' || !/[&<>"]/.test(written)) return written;
      if (style.escape === 'html') return written.replace(/[&<>"]/g, (letter) => htmlNames[letter] ?? letter);
      note(`warning: ${where}: & < > " are written as they are; \`escape: html\` in the render file would escape them`);
      return written;
    },
    [inner.parent]: (parent: unknown, value: unknown, where: string) => {
      if (parent === undefined || parent === null) missing(where);
      return value;
    },
    [inner.up]: (value: unknown, parts: string, depth: number, where: string, options: Options) => {
      const names = JSON.parse(parts) as string[];
      const original = upwards(variables, options.data.at ?? rootPlace, depth, names);
      if (original === undefined || original === null || original === value) return value ?? original;
      if (value !== undefined && value !== null) {
        note(
          `warning: ${where}: ${'../'.repeat(depth)}${names.join('.')} could mean two variables; the outer one is taken`,
        );
      }
      return original;
    },
    [inner.say]: (what: string, isProblem: number) => {
      if (isProblem === 1 && style.strict === true) throw new TemplateError(what);
      note(`warning: ${what}`);
    },
    [inner.enter]: (path: string) => {
      open.push(path);
      if (open.length <= maxPartials) return;
      const cycle = [...new Set(open.slice(-10))];
      throw new TemplateError(`${path}: includes itself without end (${[...cycle, cycle[0]].join(' > ')})`);
    },
    [inner.leave]: () => void open.pop(),
  };
  for (const [name, helper] of Object.entries(own)) environment.registerHelper(name, helper as never);

  const templates = new Map<string, Handlebars.TemplateDelegate>();
  for (const [path, source] of Object.entries(sources)) {
    try {
      const template = environment.compile(parseTemplate(path, source, sources), { noEscape: true });
      templates.set(path, template);
      environment.registerPartial(path, template);
    } catch (error) {
      throw new TemplateError(`${path}: ${(error as Error).message}`);
    }
  }
  return {
    render(path, given, wanted = {}, tell = () => {}) {
      const template = templates.get(path);
      if (template === undefined) throw new TemplateError(`${path}: there is no such template`);
      const told = new Set<string>();
      style = wanted;
      variables = context(given);
      open = [];
      note = (said) => {
        if (!told.has(said)) tell(said);
        told.add(said);
      };
      try {
        return template(variables);
      } catch (error) {
        const { message } = error as Error;
        throw new TemplateError(
          error instanceof TemplateError && message.startsWith(`${path}:`) ? message : `${path}: ${message}`,
        );
      }
    },
  };
}
