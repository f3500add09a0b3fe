// The address and the key of releases: those of the options, or those that the release build has put into this program.

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import * as v from 'valibot';
import { isFile } from '../../../base/is-file.ts';
import { parse } from '../../../base/schema.ts';
import { readTextFile } from '../../../base/text-file.ts';
import { UsageError } from '../../../client/exits.ts';
import { parseSigningKey } from '../../../ssh/signing-key.ts';
import type { PackageOption } from '../package-option.ts';

export interface ReleaseSite {
  /** Of a folder, without the last slash. It may contain `{version}`. */
  readonly url: string;
  /** As in `SigningKey.text`. */
  readonly key: string;
  /** Whether an option demands a download. */
  readonly isAskedFor: boolean;
}

const builtInSite = v.object({ url: v.optional(v.string()), key: v.optional(v.string()) });

/** Null: this program knows no site, and the options ask for none. */
export function chooseSite(
  { releaseUrl, releaseKey, releaseVersion }: PackageOption,
  root: string,
): ReleaseSite | null {
  const file = join(root, 'keys', 'release.json');
  const builtIn = existsSync(file) ? parse(builtInSite, JSON.parse(readTextFile(file))) : {};
  const isAskedFor = (releaseUrl ?? releaseKey ?? releaseVersion) !== undefined;
  const url = releaseUrl ?? builtIn.url;
  if (url === undefined && !isAskedFor) return null;
  if (url === undefined) throw new UsageError('this build of Stellwerk knows no download site. Add --release-url URL');
  if (!/^https?:\/\/[^/@?#]+(\/[^?#]*)?$/.test(url) || !URL.canParse(url))
    throw new UsageError('--release-url: expected https://HOST/FOLDER or http://HOST/FOLDER, without a login or query');
  if (releaseVersion !== undefined && !/^\d+\.\d+\.\d+$/.test(releaseVersion))
    throw new UsageError(`--release-version ${releaseVersion}: expected three numbers, such as 1.2.0`);
  if (releaseKey !== undefined && !isFile(releaseKey))
    throw new UsageError(`--release-key ${releaseKey}: there is no such file`);
  const line = releaseKey === undefined ? builtIn.key : readTextFile(releaseKey);
  if (line === undefined)
    throw new UsageError('this build of Stellwerk has no key to verify a download. Add --release-key FILE.pub');
  const key = parseSigningKey(line);
  if ('problem' in key) throw new UsageError(`the release key in ${releaseKey ?? file}: ${key.problem}`);
  return { url: url.replace(/\/+$/, ''), key: key.text, isAskedFor };
}
