import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { RecordStore } from '../../agent/records/store.ts';
import { readTextFile } from '../../base/text-file.ts';
import {
  digestOf,
  type KeptToken,
  keptToken,
  readTokens,
  receiveKeyName,
  receiveSecrets,
  type Token,
} from '../../http/access/token.ts';
import { tokenFieldsOf } from './person.ts';
import { peopleIn, providerTokens } from './provider/accounts.ts';

/** Tokens that do not come from this node's file. */
export interface People {
  now(): readonly KeptToken[];
  /** Returns a function that unsubscribes. */
  onChange(listener: () => void): () => void;
}

export interface TokenHolders extends People {
  /** Reloads the token file. An invalid file changes nothing. */
  reload(): void;
}

/** All tokens that this node accepts: those in its file and those of the cluster's users. */
export function tokenHolders(
  file: string | undefined,
  first: readonly Token[],
  people: People | undefined,
  warn: (line: string) => void,
): TokenHolders {
  let own = first.map(keptToken);
  let overSsh = sshTokens(file, warn);
  const listeners = new Set<() => void>();
  return {
    now: () => [
      ...(people?.now() ?? []).flatMap((person) => [person, ...(person.sessionMs ? [] : overSsh(person))]),
      ...own,
    ],
    onChange(listener) {
      listeners.add(listener);
      const quiet = people?.onChange(listener);
      return () => {
        listeners.delete(listener);
        quiet?.();
      };
    },
    reload() {
      if (file === undefined) return;
      try {
        own = readTokens(readTextFile(file), file).map(keptToken);
      } catch (error) {
        warn(`the tokens stay as they were: ${(error as Error).message}`);
        return;
      }
      overSsh = sshTokens(file, warn);
      for (const listener of [...listeners]) listener();
    },
  };
}

/** With receive.key, each person has a second token with the same rights. */
function sshTokens(
  tokenFile: string | undefined,
  warn: (line: string) => void,
): (person: KeptToken) => readonly KeptToken[] {
  const file = tokenFile === undefined ? null : join(dirname(tokenFile), receiveKeyName);
  if (file === null || !existsSync(file)) return () => [];
  try {
    const secretOf = receiveSecrets(readTextFile(file));
    return (person) => [{ ...person, digest: digestOf(secretOf(person.name)) }];
  } catch (error) {
    warn(`requests through ssh are refused: ${(error as Error).message}`);
    return () => [];
  }
}

/**
 * The records people/NAME of the cluster. Without a cluster key, any process that reaches the port could write them, so
 * they are not honoured.
 */
export function peopleOf(records: Pick<RecordStore, 'get' | 'all' | 'onChange'>, keys: readonly Uint8Array[]): People {
  return {
    now: () =>
      keys.length === 0
        ? []
        : [
            ...[...peopleIn(records)].map(([name, person]) => ({ name, ...tokenFieldsOf(person) })),
            ...providerTokens(records),
          ],
    onChange: (listener) => records.onChange(listener),
  };
}
