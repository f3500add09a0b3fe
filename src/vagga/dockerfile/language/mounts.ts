// `RUN --mount`
import { posix } from 'node:path';
import type { Access, RunMount } from '../plan.ts';
import { Mistake, unsupported } from './mistake.ts';
import { type Scope, substitute, workdirOf } from './state.ts';
import { nameAndValue } from './words.ts';

type Options = ReadonlyMap<string, string>;

const aliases = new Map([
  ['src', 'source'],
  ['dst', 'target'],
  ['destination', 'target'],
  ['readonly', 'ro'],
  ['readwrite', 'rw'],
]);

/** BuildKit accepts these for every type, even where they have no effect. */
const commonKeys = ['type', 'target', 'source', 'from', 'id', 'ro', 'rw', 'env'];
const ownKeys = new Map([
  ['bind', []],
  ['cache', ['sharing', 'uid', 'gid', 'mode']],
  ['tmpfs', ['size']],
  ['secret', ['required', 'uid', 'gid', 'mode']],
  ['ssh', ['required', 'uid', 'gid', 'mode']],
]);

/** The options before substitution. They are one line of CSV. */
export function mountOptions(text: string): Options {
  const fields = (text.match(/"(?:[^"]|"")*"|[^,]+/g) ?? []).map((field) =>
    field.startsWith('"') ? field.slice(1, -1).replaceAll('""', '"') : field,
  );
  return new Map(
    fields.map(nameAndValue).map(([given, value]) => {
      const key = aliases.get(given.toLowerCase()) ?? given.toLowerCase();
      if (value === null && !['ro', 'rw', 'required'].includes(key)) {
        throw new Mistake(`--mount expects KEY=VALUE, but ${given} has no value`);
      }
      return [key, value ?? 'true'];
    }),
  );
}

/** Null: the mount is optional and not available. */
export function mountOf(text: string, scope: Scope): RunMount | null {
  const options = new Map([...mountOptions(text)].map(([key, value]) => [key, substitute(scope, value)]));
  const type = checkedType(options);
  if (type === 'secret') return secretOf(options, scope);
  if (type === 'ssh') {
    if (isOn(options, 'required'))
      throw unsupported('--mount=type=ssh', 'pass a key as a secret, or build with Docker');
    scope.warn('the step runs without an SSH agent, because --mount=type=ssh is not supported.');
    return null;
  }
  const given = options.get('target') ?? '';
  const target = posix.resolve('/', workdirOf(scope), given);
  if (target === '/') throw new Mistake('--mount needs a target other than /');
  if (type === 'tmpfs') return { kind: 'tmpfs', target, sizeBytes: sizeOf(options.get('size')) };
  const from = options.get('from') ? scope.rootOf(options.get('from') ?? '') : null;
  const source = posix.resolve('/', options.get('source') ?? '');
  const isWritable = isOn(options, 'rw') ?? !(isOn(options, 'ro') ?? type === 'bind');
  if (type === 'bind') return { kind: 'bind', target, from: from ?? { kind: 'context' }, source, isWritable };
  const sharing = options.get('sharing')?.toLowerCase() ?? 'shared';
  if (sharing !== 'shared' && sharing !== 'private' && sharing !== 'locked') {
    throw new Mistake(`sharing=${sharing} must be shared, private or locked`);
  }
  const id = options.get('id') || posix.normalize(given).replace(/(?<=.)\/$/, '');
  return { kind: 'cache', target, id, sharing, isWritable, from, source, ...accessOf(options, 0o755) };
}

function checkedType(options: Options): string {
  const type = options.get('type')?.toLowerCase() ?? 'bind';
  const own = ownKeys.get(type);
  if (own === undefined) throw new Mistake(`unknown mount type ${type}; expected bind, cache, tmpfs or secret`);
  const unknown = [...options.keys()].find((key) => ![...commonKeys, ...own].includes(key));
  if (unknown !== undefined) throw new Mistake(`a mount of type ${type} has no option ${unknown}`);
  return type;
}

function secretOf(options: Options, scope: Scope): RunMount {
  const given = options.get('target') ?? '';
  const id = options.get('source') || options.get('id') || posix.basename(given);
  if (id === '') throw new Mistake('a secret mount needs id or target');
  if (options.get('from')) throw new Mistake('a mount of type secret has no option from');
  const variable = options.get('env') ?? null;
  const path = given || (variable === null ? `/run/secrets/${posix.basename(id)}` : null);
  return {
    kind: 'secret',
    id,
    target: path === null ? null : posix.resolve('/', workdirOf(scope), path),
    variable: variable === '' ? id : variable,
    isRequired: isOn(options, 'required') ?? false,
    ...accessOf(options, 0o400),
  };
}

/** Null: the option is absent. */
function isOn(options: Options, key: string): boolean | null {
  const value = options.get(key);
  if (value === undefined) return null;
  if (!/^(?:[01tf]|true|false)$/i.test(value)) throw new Mistake(`${key}=${value} must be true or false`);
  return /^[1t]/i.test(value);
}

function accessOf(options: Options, defaultMode: number): Access {
  const numberOf = (key: string, form: RegExp, radix: number, fallback: number): number => {
    const value = options.get(key);
    if (value === undefined) return fallback;
    if (!form.test(value)) throw new Mistake(`${key}=${value} is not ${radix === 8 ? 'an octal' : 'a'} number`);
    return Number.parseInt(value, radix);
  };
  return {
    uid: numberOf('uid', /^\d{1,10}$/, 10, 0),
    gid: numberOf('gid', /^\d{1,10}$/, 10, 0),
    mode: numberOf('mode', /^0*[0-7]{1,4}$/, 8, defaultMode),
  };
}

function sizeOf(text: string | undefined): number | null {
  if (text === undefined) return null;
  const [, count, unit] = /^(\d+(?:\.\d+)?) ?(?:([kmgtp])i?)?b?$/.exec(text.toLowerCase()) ?? [];
  if (count === undefined) throw new Mistake(`size=${text} is not a size such as 64m`);
  return Math.floor(Number(count) * 1024 ** (unit === undefined ? 0 : 'kmgtp'.indexOf(unit) + 1)) || null;
}
