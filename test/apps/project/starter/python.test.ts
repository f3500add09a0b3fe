import { describe, expect, it } from 'vitest';
import { starter } from './project.ts';

const flask = { 'app.py': 'app = Flask(__name__)' };

describe('Python', () => {
  it('adds a production server to Flask, and copies included requirements before the sources', () => {
    const { title, dockerfile, command } = starter({
      ...flask,
      'requirements.txt': '-r base.txt',
      'base.txt': 'flask',
    });
    expect(title).toBe('Flask with pip');
    expect(dockerfile).toMatch(
      /COPY base.txt base.txt\n.*install -r requirements.txt\n.*install gunicorn\nCOPY --chown/,
    );
    expect(command).toBe('sh -c exec gunicorn --bind 0.0.0.0:$PORT --threads 4 app:app');
  });

  it('follows uv.lock and requires-python, and does not count on a server for development', () => {
    const { title, dockerfile } = starter({
      'pyproject.toml': '[project]\nrequires-python = ">=3.13"\n[dependency-groups]\ndev = ["uvicorn"]',
      'uv.lock': '',
      'app/main.py': 'api = FastAPI()',
    });
    expect(title).toBe('FastAPI with uv');
    expect(dockerfile).toMatch(
      /python:3.13-slim[\s\S]*\.venv install uvicorn[\s\S]*uv sync --locked[\s\S]*app.main:api/,
    );
  });

  it.each([
    ['psycopg2==2.9.9', 'libpq-dev'],
    ['psycopg>=3', 'libpq5'],
    ['psycopg2-binary', undefined],
    ['psycopg[binary,pool]', undefined],
    ['#psycopg', undefined],
  ])('installs for %s the library %s', (requirement, library) => {
    expect(starter({ ...flask, 'requirements.txt': requirement }).dockerfile.match(/libpq\S+/)?.[0]).toBe(library);
  });

  it.each([
    [{ '.python-version': '# comment\n3.14\n' }, '3.14'],
    [{ 'runtime.txt': 'python-3.11.4' }, '3.11.4'],
    [{ 'requirements.txt': 'Django==4.0.3' }, '3.10'],
  ])('takes its version from %j', (files, version) => {
    expect(starter({ ...flask, 'requirements.txt': '', ...files }).lines[0]).toBe(`FROM python:${version}-slim`);
  });
});

describe('Django', () => {
  const manage = (module: string) => `os.environ.setdefault("DJANGO_SETTINGS_MODULE", "${module}")`;
  const django = (settings: string, requirements = 'django', form?: 'process') =>
    starter(
      { 'manage.py': manage('shop.settings'), 'shop/settings.py': settings, 'requirements.txt': requirements },
      form,
    );
  const sqlite = "DATABASES = {'default': {'ENGINE': 'django.db.backends.sqlite3'}}";

  it('runs a new project without DEBUG, with its database on a volume', () => {
    const { keys, lines, said } = django(
      `SECRET_KEY = 'django-insecure-x'\nAPPS = ['django.contrib.staticfiles']\nSTATIC_URL = 'static/'\n${sqlite}`,
    );
    expect(keys).toEqual({
      prepare: 'python manage.py migrate --noinput',
      static: { '/static': '/app/staticfiles' },
      volumes: { '/data': 'data' },
    });
    expect(lines).toEqual(expect.arrayContaining(['from shop.settings import *', 'DEBUG = False', 'VOLUME /data']));
    expect(said).toMatch(/SECRET_KEY is in the source code[\s\S]*SQLite database is kept in the volume/);
  });

  it('gets PostgreSQL only if it has the driver', () => {
    const settings = `${sqlite}\nDATABASES['default'] = dj_database_url.config()`;
    expect(django(settings).keys.databases).toBeUndefined();
    expect(django(settings, 'psycopg[binary]').keys).toMatchObject({ databases: { db: 'postgres:17' } });
    expect(django(settings, 'django', 'process').keys.processes).toBeUndefined();
    expect(django(settings, 'psycopg[binary]', 'process').keys).toMatchObject({
      secrets: ['POSTGRES_PASSWORD', 'DATABASE_URL'],
      processes: { web: { after: ['db'] }, db: { volumes: { '/var/lib/postgresql/data': 'database' } } },
    });
  });

  it('applies DATABASE_URL to settings that do not read it', () => {
    const { dockerfile } = django("DATABASES = {'default': {'ENGINE': 'django.db.backends.postgresql'}}", 'psycopg');
    expect(dockerfile).toContain('urlsplit(os.environ["DATABASE_URL"])');
  });

  it('applies DATABASE_URL to settings that may fall back to SQLite', () => {
    const { dockerfile } = django(
      `${sqlite}\nif "DYNO" in os.environ: DATABASES = dj_database_url.config()`,
      'psycopg',
    );
    expect(dockerfile).toMatch(/^if "sqlite" in .*\n(?: {4}.*\n)* {4}_url = urlsplit/m);
  });

  it('collects static files with placeholders for required variables', () => {
    const { lines } = django('SECRET_KEY = env("KEY")\nA = os.environ["TOKEN"]\nB = ["django.contrib.staticfiles"]');
    expect(lines).toContain('RUN KEY=1 TOKEN=1 python manage.py collectstatic --noinput');
  });

  it('prefers the settings for production', () => {
    const { lines } = starter({
      'manage.py': manage('config.settings.local'),
      'config/settings/local.py': '',
      'config/settings/production.py': '',
      'requirements.txt': '',
    });
    expect(lines).toContain('from config.settings.production import *');
  });
});
