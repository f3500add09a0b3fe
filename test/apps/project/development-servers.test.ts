import { describe, expect, it } from 'vitest';
import { developmentServerIn, developmentServerOf } from '../../../src/apps/project/development-servers.ts';
import { programsOf } from '../../../src/apps/project/shell-commands.ts';

describe('a development server', () => {
  it.each([
    ['python manage.py runserver 0.0.0.0:8000', 'manage.py runserver'],
    ['sh -c "python3 -u src/manage.py migrate && ./manage.py runserver"', 'manage.py runserver'],
    ['./wait-for-it.sh db:5432 -t 30 -- poetry run python -m flask --app x run', 'flask run'],
    ['/docker-entrypoint.sh uv run uvicorn app:app --reload', 'uvicorn --reload'],
    ['fastapi dev main.py', 'fastapi dev'],
    ['php artisan serve --host=0.0.0.0', 'php artisan serve'],
    ['php -d memory_limit=1G -S 0.0.0.0:80', 'php -S'],
    ['bash -lc "rm -f tmp/pids/server.pid; bundle exec rails s -e development"', 'rails server'],
    ['RAILS_ENV=development bin/rails server -b 0.0.0.0', 'rails server'],
    ['go run github.com/air-verse/air@latest -c .air.toml', 'air'],
    ['cargo watch -x run', 'cargo watch'],
    ['./mvnw -q spring-boot:run', 'spring-boot:run'],
    ['./gradlew :api:bootRun', 'bootRun'],
    ['mvn compile quarkus:dev', 'quarkus:dev'],
    ['vite', 'vite'],
    ['npx -y vite@5 --host', 'vite'],
    ['node node_modules/vite/bin/vite.js', 'vite'],
    ['vite build && vite preview', 'vite preview'],
    ['cross-env A="b c" next dev', 'next dev'],
    ['pnpm exec next', 'next dev'],
    ['dotenv -e .env -- ./node_modules/.bin/nodemon app.js', 'nodemon'],
    ['node --env-file .env --watch app.js', 'node --watch'],
    ['yarn tsx watch src/index.ts', 'tsx watch'],
    ['bun run --hot src/index.ts', 'bun --hot'],
    ['exec ng serve', 'ng serve'],
    ['node --max_old_space_size=4096 node_modules/@angular/cli/bin/ng serve', 'ng serve'],
    ['uvicorn --workers $(nproc) --reload a:b', 'uvicorn --reload'],
    ['pnpm -w vite', 'vite'],
    ['webpack serve --mode development', 'webpack serve'],
    ['npx @11ty/eleventy@3 --serve', 'eleventy --serve'],
  ])('is found in %s', (line, name) => {
    expect(developmentServerIn(line)).toBe(name);
  });

  it.each([
    '',
    'vite build',
    'vite --mode production build',
    'next start',
    'next build',
    'npx @11ty/eleventy',
    'uvicorn app:app --no-reload',
    'python manage.py migrate && gunicorn site.wsgi',
    'RAILS_ENV=production rails s',
    'rails s',
    'php artisan queue:work',
    'php worker.php -S',
    'node server.js --watch',
    'node vite.js',
    'npm install nodemon',
    'yarn add vite',
    'echo "use: vite; air"',
    'node app.js # nodemon; vite',
    'airflow webserver',
    'sh -c "unclosed',
  ])('is not found in %s', (line) => {
    expect(developmentServerIn(line)).toBeUndefined();
  });

  it('is found through the scripts of a package', () => {
    const scripts = { start: 'npm run dev', dev: 'run-p dev:*', 'dev:ui': 'vite', site: 'eleventy', loop: 'yarn loop' };
    expect(developmentServerIn('npm start', scripts)).toBe('vite');
    expect(developmentServerIn('yarn dev', scripts)).toBe('vite');
    expect(developmentServerIn('npm run site -- --serve', scripts)).toBe('eleventy --serve');
    expect(developmentServerIn('npm run site', scripts)).toBeUndefined();
    expect(developmentServerIn('npm run loop', scripts)).toBeUndefined();
  });

  it('has a kind, and a program comes before a bundler', () => {
    expect(developmentServerOf('vite')).toEqual({ name: 'vite', kind: 'bundler' });
    expect(developmentServerOf('concurrently vite "nodemon api.js"')).toEqual({ name: 'nodemon', kind: 'watcher' });
  });
});

it('a pattern of run-p follows only the scripts that match it', () => {
  const programs = programsOf('run-p "*:prod"', { 'api:prod': 'node api.js', dev: 'vite' });
  expect(programs.map(({ program }) => program)).toEqual(['run-p', 'node']);
});
