// nginx reads these files at each request, so a new password takes effect without a reload.
import { readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { replaceFile } from '../../base/replace-file.ts';
import type { Routing } from './routing.ts';

export function writePasswords(folder: string, passwords: Routing['passwords']): void {
  for (const [app, users] of passwords) {
    const text = Object.entries(users).map(([user, hash]) => `${user}:${hash}\n`);
    replaceFile(join(folder, app), text.join(''), { mode: 0o600, temporary: join(folder, '.new'), durable: false });
  }
}

/** Call this when nginx no longer has other locations. It refuses all requests of an app whose file is missing. */
export function removeOtherPasswords(folder: string, passwords: Routing['passwords']): void {
  for (const name of readdirSync(folder)) if (!passwords.has(name)) rmSync(join(folder, name));
}
