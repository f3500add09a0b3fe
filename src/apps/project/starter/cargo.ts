// Reads the packages and the workspaces of Cargo.
import { posix } from 'node:path';
import { foldersMatching, levelsAbove, serverNames, withNeeded } from './compiled.ts';
import { below, type Files, workspaceRoots } from './files.ts';
import { entriesAt, hasTable, stringsAt, tablesAt, tomlOf, valuesAt } from './toml.ts';

export interface Crate {
  /** Relative to the context of the build. */
  readonly folder: string;
  readonly binaries: readonly string[];
  /** The one to start, if anything shows it. */
  readonly main: string | undefined;
}

export interface Place {
  readonly files: Files;
  readonly member: string;
  readonly context?: string;
  /** The folder with the lock file. */
  readonly workspace: string;
}

/** The build begins at the root of the workspace, or as far above the project as its dependencies reach. */
export function placeOf(project: Files): Place {
  const roots = workspaceRoots(project);
  const isRoot = (files: Files): boolean => hasTable(manifestOf(files, '.'), 'workspace');
  // Cargo asks only the nearest workspace.
  const nearest = isRoot(project) ? undefined : roots.find(({ files }) => isRoot(files));
  const top = nearest !== undefined && membersOf(nearest.files).includes(nearest.member) ? nearest.context : '.';
  const reached = withLocalDependencies(project, [
    '.',
    ...membersOf(below(project, top)).map((each) => posix.join(top, each)),
  ]);
  const root = roots[levelsAbove([top, ...reached]) - 1];
  return root ? { ...root, workspace: posix.join(root.member, top) } : { files: project, member: '.', workspace: '.' };
}

export function manifestOf(files: Files, folder: string): unknown {
  return tomlOf(files, posix.join(folder, 'Cargo.toml'));
}

export function withLocalDependencies(files: Files, folders: readonly string[]): readonly string[] {
  return withNeeded(folders, (folder) => pathsIn(manifestOf(files, folder)));
}

/** The packages that a command names, and the app of the project if it has only one. Without a command, all its apps. */
export function cratesToBuild({ files, member, workspace }: Place, words: readonly string[]): readonly Crate[] {
  const own = crateOf(files, member);
  const folders = workspace === member ? membersOf(below(files, member)) : [];
  const members = folders.map((each) => crateOf(files, posix.join(member, each)));
  const defaults = stringsAt(manifestOf(files, member), 'workspace.default-members');
  const apps =
    own.binaries.length > 0
      ? [own]
      : appsAmong(
          members,
          defaults.map((each) => posix.join(member, each)),
        );
  const named = members.filter(({ binaries }) => binaries.some((each) => words.includes(each)));
  const all = named.length > 0 && apps.length > 1 ? named : [...apps, ...named];
  return [...new Map(all.map((each) => [each.folder, each])).values()];
}

/** The names of all packages that these need. The lock file also has those of the other members. */
export function lockedDependencies(lock: unknown, names: readonly string[]): readonly string[] {
  const needs = new Map<string, readonly string[]>();
  for (const locked of tablesAt(lock, 'package')) {
    const [name = '', ...others] = stringsAt(locked, 'name', 'dependencies');
    needs.set(name, [...(needs.get(name) ?? []), ...others.map((each) => each.replace(/ .*/, ''))]);
  }
  const found = new Set(names);
  for (const name of found) for (const each of needs.get(name) ?? []) found.add(each);
  return [...found];
}

/** The tables of the dependencies that a release build compiles. */
const built = ['dependencies', 'build-dependencies'].flatMap((table) => [table, `target.*.${table}`]);

/** The folders of local dependencies. Cargo also reads the manifests of those that it does not compile. */
function pathsIn(manifest: unknown): readonly string[] {
  const others = ['dev-dependencies', 'target.*.dev-dependencies', 'workspace.dependencies', 'patch.*', 'replace'];
  return stringsAt(manifest, ...[...built, ...others].map((table) => `${table}.*.path`));
}

/** Local dependencies of members are members too. */
function membersOf(files: Files): readonly string[] {
  const listed = (key: string) =>
    stringsAt(manifestOf(files, '.'), `workspace.${key}`).flatMap((each) => foldersMatching(files, each));
  const excluded = listed('exclude');
  return withLocalDependencies(files, ['.', ...listed('members')]).filter(
    (folder) => !folder.startsWith('..') && files.has(posix.join(folder, 'Cargo.toml')) && !excluded.includes(folder),
  );
}

/** Tools for the developers of a workspace have usual names. */
function appsAmong(members: readonly Crate[], defaults: readonly string[]): readonly Crate[] {
  const programs = members.filter(({ binaries }) => binaries.length > 0);
  const preferred = programs.filter(({ folder }) => defaults.some((each) => posix.join(each, '.') === folder));
  const apps = programs.filter(
    ({ folder }) => !/(?:^|\/)(?:xtask|fuzz|migration|examples|benches)(?:\/|$)/.test(folder),
  );
  return [preferred, apps].find((each) => each.length > 0) ?? programs;
}

function crateOf(files: Files, folder: string): Crate {
  const manifest = manifestOf(files, folder);
  const [name] = stringsAt(manifest, 'package.name');
  if (name === undefined) return { folder, binaries: [], main: undefined };
  const has = (path: string): boolean => files.has(posix.join(folder, path));
  const declaredPaths = stringsAt(manifest, 'bin.path').map((each) => posix.normalize(each));
  const isFound = (path: string): boolean => has(path) && !declaredPaths.includes(path);
  const found = [
    ...(isFound('src/main.rs') ? [name] : []),
    ...files
      .list(posix.join(folder, 'src/bin'))
      .flatMap((each) =>
        isFound(each.endsWith('.rs') ? `src/bin/${each}` : `src/bin/${each}/main.rs`)
          ? [each.replace(/\.rs$/, '')]
          : [],
      ),
  ];
  const declared = stringsAt(manifest, 'bin.name');
  const binaries = [
    ...new Set([...declared, ...(valuesAt(manifest, 'package.autobins').includes(false) ? [] : found)]),
  ];
  const preferred = [...stringsAt(manifest, 'package.default-run'), name, ...serverNames];
  return {
    folder,
    binaries,
    main: binaries.length === 1 ? binaries[0] : preferred.find((each) => binaries.includes(each)),
  };
}

/** Lists each package, and each of its features in the form `diesel/postgres`, because these decide on its libraries. */
export function dependenciesIn(manifests: unknown, tables: readonly string[] = built): readonly string[] {
  return entriesAt(manifests, ...tables).flatMap(([key, dependency]) => {
    const [name = key] = stringsAt(dependency, 'package');
    return [name, ...stringsAt(dependency, 'features').map((feature) => `${name}/${feature}`)];
  });
}
