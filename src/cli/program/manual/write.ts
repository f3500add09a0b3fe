import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { completionScript } from '../../../vagga/command-line/completion-scripts.ts';
import { commandLine, programLine } from '../command-lines.ts';
import { programNames, summaries } from '../names.ts';
import { manualPage, type Page } from './page.ts';

/** Commands with their own pages. */
const ownPages = ['agent', 'quickstart'] as const;

/** `date` is YYYY-MM-DD, so that packages built from the same source are identical. */
export async function manualPages(date: string): Promise<readonly Page[]> {
  const elsewhere = new Map([
    ...programNames.filter((name) => name !== 'stellwerk').map((name) => [`stellwerk ${name}`, name] as const),
    ...ownPages.map((name) => [`stellwerk ${name}`, `stellwerk-${name}`] as const),
    ['cantal agent', 'cantal-agent'] as const,
  ]);
  const programs = programNames.map(async (name) => {
    const command = await programLine(name);
    const about = name === 'stellwerk' ? 'orchestration for small and medium Linux clusters' : summaries[name];
    return manualPage(command, { date, about, elsewhere: of(elsewhere, name) });
  });
  const others = ownPages.map(async (name) => {
    const command = (await commandLine(name)).name(`stellwerk ${name}`);
    return manualPage(command, { date, about: summaries[name], title: `stellwerk-${name}` });
  });
  return Promise.all([...programs, ...others]);
}

function of(elsewhere: ReadonlyMap<string, string>, program: string): ReadonlyMap<string, string> {
  return new Map([...elsewhere].filter(([path]) => path.startsWith(`${program} `)));
}

/** The default locations below /usr/share in Debian and most other distributions. */
const completionFiles = {
  bash: (name: string) => join('bash-completion', 'completions', name),
  zsh: (name: string) => join('zsh', 'vendor-completions', `_${name}`),
  fish: (name: string) => join('fish', 'vendor_completions.d', `${name}.fish`),
} as const;

/** Writes man/man1/ and the completion files below `share`. Returns the relative paths of all files. */
export async function writeShared(share: string, date: string): Promise<readonly string[]> {
  const files = (await manualPages(date)).map(({ file, text }) => ({ path: join('man', 'man1', file), text }));
  for (const shell of ['bash', 'zsh', 'fish'] as const) {
    for (const name of programNames)
      files.push({ path: completionFiles[shell](name), text: completionScript(shell, [name], 'stellwerk completion') });
  }
  for (const { path, text } of files) {
    mkdirSync(join(share, path, '..'), { recursive: true });
    writeFileSync(join(share, path), text);
  }
  return files.map(({ path }) => path);
}

/** `stellwerk _manual SHARE`, which builds of packages call (scripts/manual.mjs). */
export async function manualCommand([share, ...more]: readonly string[]): Promise<void> {
  if (share === undefined || more.length > 0) {
    process.stderr.write('usage: stellwerk _manual SHARE\n');
    process.exitCode = 2;
    return;
  }
  const epoch = process.env.SOURCE_DATE_EPOCH;
  const date = new Date(epoch === undefined ? Date.now() : Number(epoch) * 1000).toISOString().slice(0, 10);
  for (const path of await writeShared(share, date)) process.stdout.write(`${join(share, path)}\n`);
}
