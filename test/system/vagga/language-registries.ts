import { spawnSync } from 'node:child_process';
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { downloadEnv } from '../../support/node.ts';

// The registries of npm and pip that are configured on this machine.

/** pip alone can need half a minute on a busy machine, which must not look like a missing registry. */
const quick = { encoding: 'utf8', timeout: 180_000, env: downloadEnv } as const;

/** The data that `npm view` prints for a package; null: the registry does not answer. */
export function npmView(spec: string): { readonly tarball: string; readonly integrity: string } | null {
  const shown = spawnSync('npm', ['view', spec, 'dist', '--json', '--fetch-retries=0'], quick);
  return shown.status === 0 ? JSON.parse(shown.stdout) : null;
}

export function pipAnswers(): boolean {
  const folder = mkdtempSync(join(tmpdir(), 'pip-answers-'));
  const words = ['-m', 'pip', 'download', '--quiet', '--no-deps', '--retries=0', `--dest=${folder}`, 'six==1.16.0'];
  const done = spawnSync('python3', words, quick);
  rmSync(folder, { recursive: true });
  return done.status === 0;
}

/** If a value is a file, such as a certificate, the file is copied into the project. */
interface RegistrySettings {
  readonly env: Readonly<Record<string, string>>;
  readonly files: Readonly<Record<string, string>>;
}

/** Settings for users whose registry needs more than the defaults. */
export function registrySettings(): RegistrySettings {
  const pip = spawnSync('python3', ['-m', 'pip', 'config', 'list'], quick).stdout ?? '';
  const ofPip = [...pip.matchAll(/^\S+?\.(index-url|extra-index-url|cert|trusted-host)='(.*)'$/gm)].map(
    ([, key = '', value = '']) => [`PIP_${key.toUpperCase().replaceAll('-', '_')}`, value] as const,
  );
  const npm = (key: string): string => spawnSync('npm', ['config', 'get', key], quick).stdout.trim();
  const ofNpm = ['registry', 'cafile'].map((key) => [`npm_config_${key}`, npm(key)] as const);
  const all = [...ofPip, ...ofNpm, ['NODE_EXTRA_CA_CERTS', downloadEnv.NODE_EXTRA_CA_CERTS ?? ''] as const].filter(
    ([, value]) => value !== '' && value !== 'null',
  );
  const isFile = (value: string): boolean => value.startsWith('/') && existsSync(value);
  return {
    env: Object.fromEntries(all.map(([key, value]) => [key, isFile(value) ? `/work/settings/${key}` : value])),
    files: Object.fromEntries(
      all
        .filter(([, value]) => isFile(value))
        .map(([key, value]) => [`settings/${key}`, readFileSync(value, 'utf8')] as const),
    ),
  };
}
