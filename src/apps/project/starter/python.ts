// Python with pip, uv, Poetry or Pipenv. django.ts adds what Django needs.
import { django } from './django.ts';
import { codeOf, existing, type Files } from './files.ts';
import { mainCommand, type Procfile } from './procfile.ts';
import { addUser, aptInstall, cachedRun, cmd, type Lines, type Recipe, storageNotes } from './recipe.ts';
import { pinnedVersion, seriesIn } from './versions.ts';

/** The default is first. It is not the newest, because pinned packages have no wheels for versions that came later. */
const series = ['3.12', '3.13', '3.14', '3.11', '3.10'] as const;

interface Installer {
  readonly name: string;
  /** The text that names the packages. */
  readonly packages: string;
  readonly usesVenv: boolean;
  /** Before the sources are copied. */
  readonly install: Lines;
  /** After the sources are copied. */
  readonly finish?: string | false;
}

export function python(files: Files, procfile: Procfile): Recipe | null {
  const installer = installerOf(files);
  if (installer === null) return null;
  const uses = (name: string): boolean => new RegExp(`(?:^|["'])${name}(?![\\w-])`, 'im').test(installer.packages);
  const hasPostgres = uses('(?:psycopg2?(?:-binary)?|asyncpg)');
  const framework = django(files, uses, hasPostgres);
  const app = framework ?? scriptOf(files);
  const start = mainCommand(procfile) ?? app?.start;
  if (start === undefined) return null;
  const server = ['gunicorn', 'uvicorn'].find((name) => start.startsWith(`${name} `) && !uses(name));
  const range = (files.text('pyproject.toml') + files.text('Pipfile')).match(
    /^(?:requires-python|python|python_version)\s*=\s*["'](.*)["']/m,
  )?.[1];
  const version =
    pinnedVersion(files, ['.python-version', 'runtime.txt'], 'python') ??
    seriesIn(range ?? rangeOfDjango(installer.packages), series);
  const path = installer.usesVenv ? ' PATH=/app/.venv/bin:$PATH' : '';
  const hasData = framework?.recipe.volumes !== undefined;
  return {
    notes: storageNotes({
      sqlite: uses('aiosqlite') || entryFiles.some((each) => /sqlite/i.test(files.text(each))),
      uploads: entryFiles.some((each) => /upload/i.test(files.text(each))),
      postgres: hasPostgres,
    }),
    ...framework?.recipe,
    title: `${app?.title ?? 'Python'} with ${installer.name}`,
    dockerfile: [
      `FROM python:${version}-slim`,
      aptInstall([
        uses('psycopg2') && 'gcc libc6-dev libpq-dev',
        uses('psycopg') && !/psycopg(?:\[[^\]]*|-)binary/.test(installer.packages) && 'libpq5',
        uses('mysqlclient') && 'gcc libc6-dev pkg-config default-libmysqlclient-dev',
        uses('uwsgi') && 'gcc libc6-dev',
        /git\+|\bgit = /.test(installer.packages) && 'git',
      ]),
      addUser(hasData && '/data'),
      `ENV PYTHONUNBUFFERED=1 PORT=8080${path}`,
      'WORKDIR /app',
      ...installer.install,
      server !== undefined && pip(`${installer.usesVenv ? '--python .venv ' : ''}install ${server}`),
      'COPY --chown=app:app . .',
      installer.finish,
      'USER app',
      ...(framework?.dockerfile ?? []),
      hasData && 'VOLUME /data',
      cmd(start),
    ],
    ignore: ['**/__pycache__', '.venv', 'venv', ...(framework?.ignore ?? [])],
  };
}

/** Old releases of Django do not run on the default version. */
function rangeOfDjango(packages: string): string | undefined {
  const release = Number(packages.match(/^django *[=~]= *(\d+\.\d+)/im)?.[1]);
  return release < 4.1 ? '<=3.10' : release < 4.2 ? '<=3.11' : undefined;
}

function pip(command: string): string {
  return cachedRun(['/root/.cache/pip'], `pip ${command}`);
}

function installerOf(files: Files): Installer | null {
  const project = codeOf(files, 'pyproject.toml');
  const isPackage = project.includes('[build-system]');
  const inVenv = (name: string, inputs: string, environ: string, command: string): Omit<Installer, 'packages'> => ({
    name,
    usesVenv: true,
    install: [
      pip(`install ${name.toLowerCase()}`),
      `ENV ${environ}`,
      `COPY ${inputs} ./`,
      cachedRun(['/root/.cache'], command),
    ],
  });
  if (files.has('uv.lock')) {
    const environ = 'UV_COMPILE_BYTECODE=1 UV_LINK_MODE=copy UV_PYTHON_DOWNLOADS=never';
    const sync = 'uv sync --frozen --no-dev';
    return {
      ...inVenv('uv', 'pyproject.toml uv.lock', environ, `${sync} --no-install-local`),
      // The lock file also has the packages for development, which are not installed.
      packages: withoutGroups(project),
      finish: cachedRun(['/root/.cache'], 'uv sync --locked --no-dev --inexact'),
    };
  }
  if (files.has('poetry.lock')) {
    const command = 'poetry install --only main --no-root';
    return {
      ...inVenv('Poetry', 'pyproject.toml poetry.lock', 'POETRY_VIRTUALENVS_IN_PROJECT=true', command),
      packages: withoutGroups(project),
      finish: files.has('src') && 'RUN poetry install --only-root',
    };
  }
  if (files.has('Pipfile.lock'))
    return {
      ...inVenv('Pipenv', 'Pipfile Pipfile.lock', 'PIPENV_VENV_IN_PROJECT=1', 'pipenv install --deploy'),
      packages: withoutGroups(codeOf(files, 'Pipfile')),
    };
  const [list] = existing(files, ['requirements.txt', 'requirements/production.txt', 'requirements/prod.txt']);
  if (list !== undefined) return requirements(files, list);
  if (!project.includes('[project]')) return null;
  return {
    name: 'pip',
    packages: withoutGroups(project),
    usesVenv: false,
    // pip cannot install the dependencies of a project without the project.
    install: [
      pip('install uv'),
      'COPY pyproject.toml ./',
      cachedRun(['/root/.cache'], 'uv pip install --system --link-mode copy -r pyproject.toml'),
    ],
    finish: isPackage && pip('install --no-deps .'),
  };
}

function withoutGroups(toml: string): string {
  return toml
    .split(/^(?=\[)/m)
    .filter(
      (table) =>
        !/^\[(?:dependency-groups|dev-packages|.*optional-dependencies|tool\.poetry\.(?:group|dev))/.test(table),
    )
    .join('');
}

function requirements(files: Files, list: string): Installer {
  const folder = files.list('requirements').map((name) => `requirements/${name}`);
  const lists = new Set([list]);
  for (const each of lists) {
    for (const [, name = ''] of codeOf(files, each).matchAll(/^(?:-[rc]|--requirement|--constraint)[ =]*(\S+)/gm))
      lists.add(folder.includes(each) && folder.includes(`requirements/${name}`) ? `requirements/${name}` : name);
  }
  const packages = [...lists].map((each) => codeOf(files, each)).join('\n');
  const install = pip(`install -r ${list}`);
  const needsSources = /^(?:-e\s+)?\.|file:/m.test(packages) || [...lists].some((each) => !files.has(each));
  return {
    name: 'pip',
    packages,
    usesVenv: false,
    install: needsSources ? [] : [...[...lists].map((each) => `COPY ${each} ${each}`), install],
    finish: needsSources && install,
  };
}

const entryFiles = [
  'wsgi.py',
  'asgi.py',
  'app.py',
  'main.py',
  'server.py',
  'app/main.py',
  'app/__init__.py',
  'src/main.py',
];

function scriptOf(files: Files): { readonly title: string; readonly start: string } | undefined {
  for (const path of entryFiles) {
    const code = codeOf(files, path);
    const module = path.replace(/(?:\/__init__)?\.py$/, '').replaceAll('/', '.');
    const [, name, title] = code.match(/^(\w+)(?:: *\w+)? *= *(?:\w+\.)?(Flask|FastAPI|Starlette)\(/m) ?? [];
    const gunicorn = (app: string) => ({ title: 'Flask', start: `gunicorn --bind 0.0.0.0:$PORT --threads 4 ${app}` });
    if (title === 'Flask') return gunicorn(`${module}:${name}`);
    if (title !== undefined)
      return { title, start: `uvicorn --host 0.0.0.0 --port $PORT --forwarded-allow-ips '*' ${module}:${name}` };
    if (/^def create_app\(/m.test(code) && code.includes('Flask(')) return gunicorn(`'${module}:create_app()'`);
  }
  const [script] = existing(files, ['main.py', 'app.py', 'server.py']);
  return script === undefined ? undefined : { title: 'Python', start: `python ${script}` };
}
