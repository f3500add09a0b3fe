// The driver lib/pq of Go requires TLS unless the URL says otherwise, and the server of `databases` has no TLS. Other
// programs keep the plain URL: SQLAlchemy with asyncpg refuses `sslmode`. PGSSLMODE would also affect other databases.
import { posix } from 'node:path';
import { programCandidates } from '../../../vagga/run/words.ts';
import type { ProgramPlace } from './command-line.ts';
import type { ProgramDraft } from './input.ts';

/** Go lists the modules of a program in its file. */
const listedDriver = '\ndep\tgithub.com/lib/pq\t';

const maxScriptBytes = 20_000;

/** `words` may be a shell with its command line, or a script that starts the program. */
function usesDriver(words: readonly string[], place: ProgramPlace, seen = new Set<string>()): boolean {
  const { tree, workdir, path } = place;
  const names = new Set(
    words.flatMap((word) => word.split(/[\s;&|"']+/)).filter((word) => /^[\w./][\w./+-]*$/.test(word)),
  );
  return [...names]
    .flatMap((name) => programCandidates(name, path).map((each) => posix.resolve(workdir, each)))
    .some((file) => {
      const item = tree.find(file);
      if (item?.kind !== 'file' || seen.has(file) || !(item.isExecutable || file.endsWith('.sh'))) return false;
      seen.add(file);
      const content = tree.read(file);
      if (content?.includes(listedDriver)) return true;
      const script = item.size <= maxScriptBytes ? `${content}` : '';
      // Its earlier commands may be tools such as a migration, beside a program with another driver.
      const last = script
        .replace(/^\s*#.*/gm, '')
        .trim()
        .split('\n')
        .slice(-1);
      return /^#!.*sh\b/.test(script) && usesDriver(last, place, seen);
    });
}

/** Returns the variables of the program. `words` are its executable and its arguments. */
export function withPlainConnections(
  { declared, project, serving, settings }: ProgramDraft,
  environ: ReadonlyMap<string, string>,
  words: readonly string[],
  place: ProgramPlace,
): ReadonlyMap<string, string> {
  const servers = project.manifest.processes.filter(({ database }) => database?.engine === 'postgres');
  const isOfServer = (url: string): boolean =>
    servers.some(({ name, database }) => url.includes(`:\${${database?.password}:url}@${name}:`)) &&
    !url.includes('sslmode=');
  const old =
    declared.name === 'prepare' ? serving?.prepare : { ...serving?.processes, ...serving?.jobs }[declared.name];
  // A program that serves with the plain URL needs no other, which would restart it.
  const urls = [...environ].filter(([name, url]) => isOfServer(url) && old?.environTemplates?.[name] !== url);
  if (urls.length === 0 || environ.has('PGSSLMODE') || !usesDriver(words, place)) return environ;
  // Many programs append `?sslmode=disable` themselves. The last parameter takes that text without harm.
  const plain = (url: string): string =>
    url + (url.includes('?') ? '&sslmode=disable' : `?sslmode=disable&application_name=${declared.name}`);
  for (const [name, url] of urls) settings.below('environ').correct(name, plain(url));
  return new Map([...environ, ...urls.map(([name, url]) => [name, plain(url)] as const)]);
}
