// Advice for a folder that has a script, but none of the files that show a language.
import { posix } from 'node:path';
import { isServerSource } from '../program-signs.ts';
import type { Files } from './files.ts';
import { writeRun } from './recipe.ts';

/** `starts` matches the scripts that the recipe finds by itself. */
const languages = [
  {
    ending: /\.py$/,
    title: 'Python',
    create: 'touch requirements.txt',
    program: 'python',
    starts: /^(?:main|app|server|bot)\./,
  },
  {
    ending: /\.[cm]?js$/,
    title: 'Node.js',
    create: 'npm init -y',
    program: 'node',
    starts: /^(?:index|app|server)\.js/,
  },
  {
    ending: /\.rb$/,
    title: 'Ruby',
    create: 'bundle init',
    program: 'bundle exec ruby',
    starts: /^(?:main|app|server)\./,
  },
  { ending: /\.go$/, title: 'Go', create: 'go mod init app && go mod tidy', program: '', starts: /./ },
] as const;

const usualName = /^(?:main|app|server|bot|index|start|run|entrypoint)\./;

/** Beside the pages of a site, a script is probably for the browser or a tool, unless it is a server. */
export function bareScriptGap(files: Files, hasPages: boolean): string | undefined {
  const scripts = files
    .list('.')
    .filter((name) => /^\w[\w.-]*$/.test(name) && (name.endsWith('.sh') || languageOf(name) !== undefined));
  const likely = hasPages ? [] : scripts.length === 1 ? scripts : scripts.filter((name) => usualName.test(name));
  const script = scripts.find((name) => isServerSource(files, name)) ?? likely.find(languageOf) ?? likely[0];
  if (script === undefined) return undefined;
  const language = languageOf(script);
  if (language === undefined) return shellGap(files, script);
  return (
    `${script} is a program in ${language.title}, but no file lists its packages. Create that list, even if it stays empty:  ${language.create}` +
    (language.starts.test(script) ? '' : `\n${writeRun(`${language.program} ${script}`)}`)
  );
}

function languageOf(name: string) {
  return languages.find(({ ending }) => ending.test(name));
}

/** Nothing shows which programs a shell script needs. */
function shellGap(files: Files, script: string): string {
  const shell = posix.basename(/^#! *(?:\S*env +)?(\S*sh)\b/.exec(files.text(script))?.[1] ?? 'bash');
  const lines = [
    'FROM debian:stable-slim',
    ...(/^(?:ba|da)?sh$/.test(shell) ? [] : [`RUN apt-get update && apt-get install -y ${shell}`]),
    'WORKDIR /app',
    'COPY . .',
    `CMD ["${shell}", "${script}"]`,
  ];
  return `${script} is a shell script. Write a Dockerfile with these lines, and install there the programs that it calls:\n  ${lines.join('\n  ')}`;
}
