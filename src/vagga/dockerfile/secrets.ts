// The sources of build secrets.
import { homedir } from 'node:os';
import { resolve } from 'node:path';
import { readRegularFile } from '../../config/load.ts';
import { optional, record } from '../../config/record.ts';
import { checked, nullable, path, text, type ValueOf } from '../../config/schema.ts';

export const secretSchema = checked(
  record('a build secret', { env: optional(nullable(text), null), file: optional(nullable(path), null) }),
  (value) => ((value.env === null) === (value.file === null) ? { problem: 'expected either env or file' } : { value }),
);

export type SecretSource = ValueOf<typeof secretSchema>;

/** Relative to the project. `~/` is the home folder. */
export function secretFile(project: string, file: string): string {
  return resolve(project, file.replace(/^~(?=\/)/, homedir));
}

/** Throws an error that names the secret. */
export function buildSecrets(
  project: string,
  sources: ReadonlyMap<string, SecretSource>,
  env: NodeJS.ProcessEnv,
): ReadonlyMap<string, Uint8Array> {
  return new Map(
    [...sources].map(([id, source]) => {
      const given = env[source.env ?? ''];
      const ofVariable = given === undefined ? 'the variable is not set' : Buffer.from(given);
      const value = source.file === null ? ofVariable : readRegularFile(secretFile(project, source.file));
      if (typeof value === 'string') throw new Error(`the build secret ${id}: ${source.file ?? source.env}: ${value}`);
      return [id, value];
    }),
  );
}
