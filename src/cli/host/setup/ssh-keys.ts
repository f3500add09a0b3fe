import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { readKeys } from '../../../agent/access/identity.ts';
import { grantsKind } from '../../../agent/access/people.ts';
import { recordsFileName } from '../../../agent/records/file.ts';
import type { SharedRecord } from '../../../agent/records/merge.ts';
import { entriesOfText, sortOut } from '../../../agent/records/stored.ts';
import { readTextFile } from '../../../base/text-file.ts';
import { isValidName, receiveKeyName } from '../../../http/access/token.ts';
import { blobOf } from '../../../ssh/public-key.ts';
import { storedKey } from '../../../ssh/signing-key.ts';
import { readGrant } from '../../../sync/trust/grant.ts';
import { localAddr, readAgentConfig } from './agent-config.ts';

/**
 * The AuthorizedKeysCommand of sshd. If the agent wrote a file of keys instead, a compromised agent could leave out the
 * forced command and get a shell outside its unit.
 */
export function printSshKeys(): void {
  const { options } = readAgentConfig();
  const file = join(options.storageDir, recordsFileName);
  if (options.clusterKeyFile === undefined || options.tokenFile === undefined || !existsSync(file)) return;
  const { records } = sortOut(readKeys(options.clusterKeyFile), entriesOfText(readTextFile(file)));
  const keyFile = join(dirname(options.tokenFile), receiveKeyName);
  process.stdout.write(
    authorizedKeys(records, `/usr/bin/stellwerk receive --to '${localAddr(options)}' --key-file '${keyFile}'`),
  );
}

/** One line of authorized_keys for each person with a key. The records are not trusted to be well-formed. */
export function authorizedKeys(records: readonly Pick<SharedRecord, 'key' | 'value'>[], command: string): string {
  const values = new Map(records.map(({ key, value }) => [key, value]));
  const lines = records.flatMap(({ key, value }) => {
    const { name = '', holder = '', paths = [] } = readGrant(value) ?? {};
    const type = storedKey(holder)?.type;
    const isPerson = isValidName(name) && key === `${grantsKind}/${name}` && values.get(`people/${name}`);
    if (!isPerson || paths.length === 0 || type === undefined) return [];
    return [`restrict,command="${command} -- ${name}" ${type} ${blobOf(holder).toString('base64')}\n`];
  });
  return lines.join('');
}
