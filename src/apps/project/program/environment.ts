// Decides the environment variables of a program.

import type { Volume } from '../../../lithos/config/container.ts';
import { homeFolder } from '../../../oci/user.ts';
import { defaultPath } from '../../../vagga/run/environment.ts';
import type { ReleaseProcess } from '../../model/release.ts';
import type { Ids } from '../sources/source.ts';
import { writableHome } from './home.ts';
import type { ProgramDraft } from './input.ts';

/** The value of PORT for a program whose port is detected. */
const usualPort = 8080;

/** The variable HOME, unless `environ` has it. */
export function homeOf(
  { declared, source, own, tree, settings }: ProgramDraft,
  environ: ReadonlyMap<string, string>,
  [uid]: Ids,
  volumes: ReadonlyMap<string, Volume>,
): readonly (readonly [name: string, value: string])[] {
  if (environ.has('HOME') || declared.sealed?.environ.has('HOME')) return [];
  if (source.mode === 'image') {
    const home = homeFolder(uid, tree.read('/etc/passwd')?.toString() ?? '');
    return [['HOME', settings.below('environ').pick('HOME', [[home, '/etc/passwd of the image']], home)]];
  }
  // An image for root has its data in the home of root, although the program starts as another user.
  const uids =
    !declared.keys.user && own.userId === null && source.namedUser !== undefined ? [uid, source.namedUser] : [uid];
  const writable = [...volumes].flatMap(([path, { tag }]) => (tag === 'Readonly' ? [] : path));
  const home = writableHome(tree, uids, writable);
  return [['HOME', settings.below('environ').pick('HOME', [[home, '/etc/passwd of the image']], '/tmp')]];
}

export function environOf(input: ProgramDraft, port: ReleaseProcess['port']): ReadonlyMap<string, string> {
  const { declared, source, own, settings, given, project } = input;
  const { manifest } = project;
  const all = new Map<string, readonly [value: string, origin: string]>();
  all.set('PATH', [defaultPath, 'default']);
  const setsPort = declared.keys.defaultEnviron !== false;
  if (setsPort && port === 'find') all.set('PORT', [`${usualPort}`, 'default']);
  for (const [name, value] of source.environ ?? []) all.set(name, [value, source.origin]);
  for (const [name, value] of own.environ) all.set(name, [value, own.file]);
  if (setsPort && typeof port === 'number') all.set('PORT', [`${port}`, 'the value of port']);
  for (const [name, value] of (!declared.database && manifest.keys.environ) || [])
    all.set(name, [value, manifest.originOf(`environ.${name}`)]);
  for (const [name, value] of declared.keys.environ ?? []) all.set(name, [value, given(`environ.${name}`, value)[1]]);
  for (const name of declared.sealed?.environ.keys() ?? []) all.delete(name);
  for (const [name, [value, origin]] of all) {
    refuseSubstitution(input, `environ.${name}`, value);
    settings.below('environ').note(name, value, origin);
  }
  return new Map([...all].map(([name, [value]]) => [name, value] as const).sort());
}

export function preferredPortOf(
  { declared }: ProgramDraft,
  environ: ReadonlyMap<string, string>,
): Pick<ReleaseProcess, 'preferredPort'> {
  const text = declared.sealed?.environ.get('PORT')?.value ?? environ.get('PORT') ?? '';
  const isPort = /^[1-9]\d*$/.test(text) && Number(text) <= 65_535;
  return isPort ? { preferredPort: Number(text) } : {};
}

export function refuseSubstitution({ project, declared }: ProgramDraft, key: string, text: string): void {
  const [variable] = /@\{(?!\s*lithos:)[^}]*\}/.exec(text) ?? [];
  if (variable === undefined) return;
  throw project.manifest.errorAt(
    declared.pathOf(key),
    `lithos reads ${variable} as a variable; move the text to a file or a secret`,
  );
}
