// The image of a database may need the options of its own command, for example to preload an extension.
import { posix } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { engineNamed } from '../../databases/engines.ts';
import type { Declared } from '../manifest/manifest.ts';
import type { BuildContext, Source } from '../sources/source.ts';
import { pulledOf } from '../sources/tags.ts';

/** Puts them before the derived arguments of an entry of `databases`. */
export function withImageOptions(
  { serving, ofProduction, project, warn }: BuildContext,
  declared: Declared,
  source: Source,
): Declared {
  const { name, keys, database } = declared;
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
  if (hasOwnRun) return declared;

  const old = ((project.stage === undefined && ofProduction) || serving)?.processes[name];
  const { pulled } = pulledOf(declared, source);
  // Version 0.4.0 has left them out, and they would restart a server that is otherwise the same.
  const staysWithout =
    old?.database !== undefined &&
    !old.database.followsImage &&
    isDeepStrictEqual([old.database.version, old.pulled, old.database.args], [database.version, pulled, database.args]);
  const facts = pulled !== undefined || staysWithout ? database : { ...database, followsImage: true as const };
  if (options.every((option) => database.args?.includes(option))) return { ...declared, database: facts };
  if (staysWithout) {
    warn(
      `${name} runs without the options of its image. To restart it with them, begin its args with:  ${JSON.stringify(options)}`,
    );
    return declared;
  }
  const command: Declared['keys'] = lead
    ? { run: { kind: 'words', words: words.toSpliced(lead.length, 0, ...options) } }
    : { args: (keys.args ?? []).toSpliced(1, 0, ...options) };
  return {
    ...declared,
    keys: { ...keys, ...command },
    database: { ...facts, args: [...options, ...(database.args ?? [])] },
  };
}
