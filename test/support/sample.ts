import { cpSync, existsSync, mkdirSync, realpathSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { findProgram } from '../../src/base/find-program.ts';
import { compiled } from './compiled.ts';
import { copyLibraries } from './libraries.ts';

/**
 * The behaviour of /bin/server. A variable with the name in capitals overrides a setting.
 *
 * It answers with its version, and with the headers X-Version and X-Instance. `?ms=N` delays the answer, and `?id=X`
 * first logs `METHOD X`. After an Upgrade it echoes all bytes. While the container has a file /tmp/down, it answers 500.
 * Special paths: /health, /environ, /headers, /metrics, and /connect?to=TARGET, which answers `connected` or the error.
 * /exit ends the program. /stale closes the connection without an answer, unless it is its first request.
 */
export interface SampleSettings {
  readonly version?: string;
  /** Milliseconds before it listens or exits. */
  readonly delay?: number;
  /** It exits with this code instead of listening. */
  readonly exit?: number;
  /** Default: PORT, or 8080. Empty: it never listens. */
  readonly ports?: readonly number[];
  readonly address?: string;
  /** Of all paths but the special ones. */
  readonly status?: number;
  /** `IP:PORT`, or `DB` for DB_HOST and DB_PORT. While it cannot connect there, it answers 500, also for /health. */
  readonly needs?: string;
  /** It logs no ids. */
  readonly quiet?: true;
}

export interface SampleOptions extends SampleSettings {
  /** The text of stellwerk.yaml. Default: the file stays as it is. */
  readonly manifest?: string;
}

const applets = 'sh cat date echo env false id ls mkdir nc rm sleep stty test touch true wget'.split(' ');

/** Returns the path of the static program. */
export function sampleServer(): string {
  return compiled('test/support/sample-server.cc', '-static', '-s', '-pthread');
}

/** Writes a project that is a lithos image with the process `web`, or replaces its settings. Returns `folder`. */
export function writeSample(folder: string, { manifest, ...settings }: SampleOptions = {}): string {
  if (!existsSync(join(folder, 'bin'))) writeImage(folder);
  const lines = Object.entries({ version: 'v1', ...settings }).map(([key, value]) => `${key.toUpperCase()}=${value}\n`);
  writeFileSync(join(folder, 'settings'), lines.join(''));
  if (manifest !== undefined) writeFileSync(join(folder, 'stellwerk.yaml'), manifest);
  return folder;
}

function writeImage(folder: string): void {
  for (const name of ['bin', 'config', 'dev', 'etc', 'proc', 'sys', 'tmp'])
    mkdirSync(join(folder, name), { recursive: true });
  cpSync(sampleServer(), join(folder, 'bin', 'server'));
  writeFileSync(
    join(folder, 'config', 'web.yaml'),
    'executable: /bin/server\nenviron: { PATH: /bin }\nvolumes: { /tmp: !Tmpfs { size: 1Mi } }\n',
  );
  const busybox = findProgram('busybox');
  if (busybox === null) return;
  cpSync(realpathSync(busybox), join(folder, 'bin', 'busybox'));
  for (const name of applets) symlinkSync('busybox', join(folder, 'bin', name));
  copyLibraries([busybox], folder);
}
