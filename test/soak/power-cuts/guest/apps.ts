// Two apps with a volume each. `notes` takes the commits, and `site` takes the deployments.
import { execFileSync } from 'node:child_process';
import { cpSync, existsSync, mkdirSync, realpathSync, rmSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { stringify } from 'yaml';
import { sandboxOf } from '../../../../src/apps/model/names.ts';
import { ensureText } from '../../../../src/apps/setup/files.ts';
import { findProgram } from '../../../../src/base/find-program.ts';
import { type Answer, ask } from '../../../support/cluster/request.ts';
import { copyLibraries } from '../../../support/libraries.ts';
import { command, home, host } from './host.ts';

type App = 'notes' | 'site';

const sqlScript = `#!/bin/sh
printf 'Content-Type: text/plain\\r\\n\\r\\n'
exec sqlite3 -init /dev/null -bail -cmd '.timeout 30000' /data/notes.db "$HTTP_SQL; SELECT 'done'" 2>&1
`;

function writeImage(folder: string, app: App): void {
  const names = app === 'notes' ? ['busybox', 'sqlite3'] : ['busybox'];
  for (const name of ['bin', 'data', 'dev', 'proc', 'sys', 'tmp']) mkdirSync(join(folder, name), { recursive: true });
  const programs = names.map((name) => findProgram(name) ?? name);
  for (const [index, path] of programs.entries()) cpSync(realpathSync(path), join(folder, `bin/${names[index]}`));
  copyLibraries(programs, folder);
  for (const name of ['sh', 'httpd']) symlinkSync('busybox', join(folder, 'bin', name));
  ensureText(join(folder, 'www/cgi-bin/sql'), sqlScript, 0o755);
  const config = { executable: '/bin/httpd', arguments: ['-f', '-p', '8080', '-h', '/www'], environ: { PATH: '/bin' } };
  ensureText(join(folder, 'config/web.yaml'), stringify(config));
  const web = { config: '/config/web.yaml', files: [], port: 8080, memory: '64Mi', volumes: { '/data': 'data' } };
  // As process 1, httpd ignores SIGTERM.
  const processes = { main: { ...web, 'stop-within': '1s', update: { watch: '0s', drain: '1s' } } };
  ensureText(join(folder, 'stellwerk.yaml'), stringify({ processes }));
}

function pageOf(version: number): string {
  return `${version}\n`.repeat(20_000);
}

/** Each version has another image. */
export async function deploy(app: App, version: number): Promise<void> {
  const folder = join(home, app);
  if (!existsSync(folder)) writeImage(folder, app);
  ensureText(join(folder, 'www/index.html'), pageOf(version));
  await command('deploy', folder);
}

const addresses = new Map<App, string>();

async function get(app: App, path: string, headers: Readonly<Record<string, string>> = {}): Promise<Answer> {
  const address = addresses.get(app) ?? (await addressOf(app));
  addresses.delete(app);
  const answer = await ask(address, `http://${app}:8080${path}`, { headers, timeout: 20_000 });
  // Only the busy one is remembered, and only while it answers.
  if (app === 'notes') addresses.set(app, address);
  return answer;
}

async function addressOf(app: App): Promise<string> {
  const { containers } = await host.tree.status();
  const own = containers.filter(({ sandbox }) => sandbox === sandboxOf(app));
  const address = own.find(({ phase }) => phase === 'running')?.network?.address;
  if (address === undefined) throw new Error(`${app} does not run: ${JSON.stringify(own)}`);
  return address;
}

export async function servedVersion(): Promise<number> {
  const { status, body } = await get('site', '/');
  const version = Number.parseInt(body, 10);
  if (status === 200 && body === pageOf(version)) return version;
  throw new Error(`site answers ${status} with ${body.length} bytes: ${body.slice(0, 80)}`);
}

/** Returns the lines of the result. Throws unless the database has confirmed the statements. */
export async function query(sql: string): Promise<readonly string[]> {
  const { status, body } = await get('notes', '/cgi-bin/sql', { sql });
  const lines = body.trim().split('\n');
  if (status === 200 && lines.pop() === 'done') return lines;
  throw new Error(`notes answers ${status}: ${body.slice(0, 200)}`);
}

export const checkedRows = 'PRAGMA integrity_check; SELECT id FROM writes';

export function idsOf([verdict, ...ids]: readonly string[]): readonly number[] {
  if (verdict !== 'ok') throw new Error(`the database is damaged: ${verdict}`);
  return ids.map(Number);
}

/** Opens a copy of the folder, because the recovery of SQLite writes. */
export function rowsIn(folder: string): readonly number[] {
  const copy = join(home, 'opened');
  rmSync(copy, { recursive: true, force: true });
  cpSync(folder, copy, { recursive: true });
  const output = execFileSync('sqlite3', [join(copy, 'notes.db'), checkedRows], { encoding: 'utf8' });
  return idsOf(output.trim().split('\n'));
}
