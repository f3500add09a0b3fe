// The image of a database may need the options of its own command, for example to preload an extension.
import { posix } from 'node:path';
import { engineNamed } from '../../../features/databases/engines.ts';
import type { Declared } from '../manifest/manifest.ts';
import type { Source } from '../sources/source.ts';

/** Puts them before the derived arguments of an entry of `databases`. */
export function withImageOptions(declared: Declared, source: Source): Declared {
  const { keys, database } = declared;
  const engine = engineNamed(database?.engine);
  if (!database || !engine || source.run?.kind !== 'words') return declared;
  const [first = '', ...rest] = source.run.words.slice(source.entrypoint?.length ?? 0);
  const options = first.startsWith('-')
    ? [first, ...rest]
    : engine.programs.includes(posix.basename(first))
      ? rest
      : [];
  const { run: lead } = engine.settings(engine.memoryBytes);
  const words = keys.run?.kind === 'words' ? keys.run.words : [];
  const hasOwnRun = keys.run && !lead?.every((word, index) => words[index] === word);
  if (hasOwnRun || options.every((option) => database.args?.includes(option))) return declared;
  const command: Declared['keys'] = lead
    ? { run: { kind: 'words', words: words.toSpliced(lead.length, 0, ...options) } }
    : { args: (keys.args ?? []).toSpliced(1, 0, ...options) };
  return {
    ...declared,
    keys: { ...keys, ...command },
    database: { ...database, args: [...options, ...(database.args ?? [])] },
  };
}
