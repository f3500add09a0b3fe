// Installs the packages of a Python project before its sources are copied, so that a change of these installs nothing again.
import { posix } from 'node:path';
import { codeOf, existing, type Files } from './files.ts';
import { cachedRun, type Lines } from './recipe.ts';
import { entriesAt, hasTable, stringsAt, tomlOf, valuesAt } from './toml.ts';

export interface Installer {
  readonly name: string;
  /** The text that names the packages. */
  readonly packages: string;
  /** The text that names the dependencies of these. It may also have packages for development. */
  readonly indirect?: string;
  readonly usesVenv: boolean;
  /** Before the sources are copied. */
  readonly install: Lines;
  /** After the sources are copied. */
  readonly finish?: string | false;
  /** The commands that the project itself installs. */
  readonly scripts?: readonly string[];
}

export function pip(command: string): string {
  return cachedRun(['/root/.cache/pip'], `pip ${command}`);
}

const cached = (command: string): string => cachedRun(['/root/.cache'], command);

/** pip cannot install the dependencies of a project without the project. */
const dependenciesOfProject = [
  pip('install uv'),
  'COPY pyproject.toml ./',
  cached('uv pip install --system --link-mode copy -r pyproject.toml'),
];

export function installerOf(files: Files): Installer | null {
  const project = tomlOf(files, 'pyproject.toml');
  const isPackage = hasTable(project, 'build-system');
  const isProject = hasTable(project, 'project');
  const scripts = isPackage ? entriesAt(project, 'project.scripts', 'tool.poetry.scripts').map(([name]) => name) : [];
  const dependencies = dependenciesIn(project);
  const inVenv = (name: string, inputs: readonly string[], environ: string, command: string) => ({
    name,
    usesVenv: true,
    packages: dependencies,
    scripts,
    install: [
      // The newest releases of its own dependencies can break PDM.
      pip(`install ${name === 'PDM' ? "'pdm[locked]'" : name.toLowerCase()}`),
      `ENV ${environ}`,
      `COPY ${existing(files, inputs).join(' ')} ./`,
      cached(command),
    ],
  });
  const lockedNames = (lock: string): string => stringsAt(tomlOf(files, lock), 'package.name').join('\n');
  if (files.has('uv.lock')) {
    const environ = 'UV_COMPILE_BYTECODE=1 UV_LINK_MODE=copy UV_PYTHON_DOWNLOADS=never';
    return {
      ...inVenv('uv', ['pyproject.toml', 'uv.lock'], environ, 'uv sync --frozen --no-dev --no-install-local'),
      indirect: lockedNames('uv.lock'),
      finish: cached('uv sync --locked --no-dev --inexact'),
    };
  }
  const [list] = existing(files, ['requirements.txt', 'requirements/production.txt', 'requirements/prod.txt']);
  const localPaths = stringsAt(project, ...sourceTables.map((table) => `${table}.*.path`));
  const hasLocal = localPaths.length > 0 || /@ *file:/.test(dependencies);
  if (
    files.has('poetry.lock') ||
    (list === undefined && hasTable(project, 'tool.poetry.dependencies') && !files.has('Pipfile.lock'))
  ) {
    const command = 'poetry install --only main';
    const hasRoot =
      (files.has('src') || scripts.length > 0) && !valuesAt(project, 'tool.poetry.package-mode').includes(false);
    const poetry = inVenv(
      'Poetry',
      ['pyproject.toml', 'poetry.lock'],
      'POETRY_VIRTUALENVS_IN_PROJECT=true',
      `${command} --no-root${hasLocal ? ' --no-directory' : ''}`,
    );
    // Without a lock file, Poetry reads the local packages to find their dependencies.
    const local = files.has('poetry.lock') ? [] : localPaths.filter((path) => /^(?:\.\/)?\w[\w./-]*$/.test(path));
    return {
      ...poetry,
      install: [...poetry.install.slice(0, -1), ...local.map((path) => `COPY ${path} ${path}`), poetry.install.at(-1)],
      indirect: lockedNames('poetry.lock'),
      finish: hasLocal
        ? cached(`${command}${hasRoot ? '' : ' --no-root'}`)
        : hasRoot && 'RUN poetry install --only-root',
    };
  }
  if (files.has('Pipfile.lock') || (list === undefined && files.has('Pipfile') && !isProject)) {
    const command = `pipenv install${files.has('Pipfile.lock') ? ' --deploy' : ''}`;
    const pipenv = inVenv('Pipenv', ['Pipfile', 'Pipfile.lock'], 'PIPENV_VENV_IN_PROJECT=1', command);
    const pipfile = tomlOf(files, 'Pipfile');
    // Pipenv cannot leave out local packages.
    const needsSources = stringsAt(pipfile, 'packages.*.path', 'packages.*.file').some((path) => path.startsWith('.'));
    return {
      ...pipenv,
      packages: entriesAt(pipfile, 'packages').map(requirementOf).join('\n'),
      scripts: [],
      ...(needsSources && {
        install: [...pipenv.install.slice(0, 2), 'RUN python -m venv .venv'],
        finish: cached(command),
      }),
    };
  }
  // The dependencies of such a project are known only to its build.
  const isStatic = isProject && !hasLocal && !stringsAt(project, 'project.dynamic').includes('dependencies');
  if (list !== undefined) return requirements(files, list, isStatic ? dependencies : undefined);
  if (files.has('pdm.lock') && !hasLocal) {
    const command = 'pdm sync --prod --no-editable';
    return {
      ...inVenv(
        'PDM',
        ['pyproject.toml', 'pdm.lock'],
        'PDM_CHECK_UPDATE=false',
        `python -m venv .venv && ${command} --no-self`,
      ),
      indirect: lockedNames('pdm.lock'),
      finish: isPackage && cached(command),
    };
  }
  const plain = { name: 'pip', packages: `${dependencies}\n${codeOf(files, 'setup.py')}`, usesVenv: false, scripts };
  if (isStatic) return { ...plain, install: dependenciesOfProject, finish: isPackage && pip('install --no-deps .') };
  if (isProject || files.has('setup.py'))
    return { ...plain, install: [pip('install uv')], finish: cached('uv pip install --system --link-mode copy .') };
  return null;
}

/** The tables of a pyproject.toml that can say where a package comes from. */
const sourceTables = [
  'tool.poetry.dependencies',
  'tool.poetry.dev-dependencies',
  'tool.poetry.group.*.dependencies',
  'tool.uv.sources',
];

/** The packages of a pyproject.toml without those for development, as the lines of a requirements.txt. */
function dependenciesIn(project: unknown): string {
  return [
    ...stringsAt(project, 'project.dependencies', 'build-system.requires', 'tool.flit.metadata.requires'),
    ...entriesAt(project, 'tool.poetry.dependencies', 'tool.poetry.group.main.dependencies').map(requirementOf),
    ...stringsAt(project, 'tool.uv.sources.*.git').map((url) => `git+${url}`),
  ].join('\n');
}

/** Poetry and Pipenv describe a package by its version, or by a table. */
function requirementOf([name, wanted]: readonly [string, unknown]): string {
  const extras = stringsAt(wanted, 'extras').join();
  const [version = ''] = typeof wanted === 'string' ? [wanted] : stringsAt(wanted, 'version');
  const [url] = stringsAt(wanted, 'git');
  return `${name}${extras && `[${extras}]`} ${url === undefined ? version : `@ git+${url}`}`;
}

/** A line of a list that names a folder or an archive in the project. Also `grep -E` understands this pattern. */
const localLine = '^(-e +|--editable[ =]+)?[.]|file:';

/** `project` has the dependencies of a pyproject.toml that lists them. */
function requirements(files: Files, list: string, project: string | undefined): Installer {
  const lists = new Set([list]);
  for (const each of lists) {
    for (const [, name = ''] of codeOf(files, each).matchAll(/^(?:-[rc]|--requirement|--constraint)[ =]*(\S+)/gm))
      if (lists.size < 100) lists.add(posix.join(posix.dirname(each), name));
  }
  const packages = [...lists].map((each) => codeOf(files, each)).join('\n');
  const install = pip(`install -r ${list}`);
  const base = { name: 'pip', packages, usesVenv: false };
  if ([...lists].some((each) => !files.has(each)) || /^(?:-f|--find-links)[ =]*(?!https?:)[\w.]/m.test(packages))
    return { ...base, install: [], finish: install };
  const copies = [...lists].map((each) => `COPY ${each} ${each}`);
  if (!new RegExp(localLine, 'm').test(packages)) return { ...base, install: [...copies, install] };
  const installsItself = project !== undefined && /^(?:-e +)?\.\/?(?:\[.*\])?\s*$/m.test(packages);
  return {
    ...base,
    packages: installsItself ? `${packages}\n${project}` : packages,
    install: [
      ...copies,
      `RUN sed -Ei '/${localLine}/d' ${[...lists].join(' ')}`,
      install,
      ...(installsItself ? dependenciesOfProject : []),
    ],
    finish: install,
  };
}
