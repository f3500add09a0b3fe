import { statSync, writeFileSync } from 'node:fs';
import { Command } from 'commander';
import { composeCandidate } from '../../apps/project/candidates.ts';
import { ManifestError } from '../../apps/project/failure.ts';
import { kindOf } from '../../apps/project/kind.ts';
import { manifestFile } from '../../apps/project/manifest/manifest.ts';
import { existing, filesIn } from '../../apps/project/starter/files.ts';
import { procfileManifest } from '../../apps/project/starter/procfile.ts';
import { type Starter, starterOf } from '../../apps/project/starter/starter.ts';
import { withNotes } from '../../base/command-notes.ts';
import { join, resolve } from '../../base/local-path.ts';
import { attempt, exits, UsageError } from '../../client/exits.ts';
import { plainText } from '../../terminal/plain.ts';

type NewFile = readonly [name: string, text: string];

export function initCommand(): Command {
  const command = new Command('stellwerk init')
    .description(`Write a Dockerfile, .dockerignore and ${manifestFile} for the source code in a folder`)
    .argument('[folder]', 'the project (default: the current folder)')
    .option('--print', 'print the files instead of writing them; for a Compose project, the equivalent manifest')
    .action((folder: string | undefined, { print }: { print?: boolean }) =>
      attempt('init', async () => {
        try {
          process.stdout.write(`${(await init(folder ?? '.', print === true)).join('\n')}\n`);
          return exits.fine;
        } catch (error) {
          throw error instanceof ManifestError ? new UsageError(error.message) : error;
        }
      }),
    );
  return withNotes(command, {
    text: [
      'It recognises Node.js, static sites with a build script, Python, Go, Ruby and PHP, and follows their lock files ' +
        'and version files. A Procfile gives the processes. Existing files are never changed.',
      'This command is optional: "stellwerk deploy" uses the same result without writing it.',
    ],
    exitStatus: [
      ['0', 'the files are written, or exist already'],
      ['1', 'the project is not recognised, has another source, or a file cannot be written'],
      ['2', 'wrong arguments, or a mistake in a file of the project'],
    ],
    examples: [
      ['stellwerk init', 'write the files that are missing in this folder'],
      ['stellwerk init --print', 'show the files, to compare them with your own'],
    ],
  });
}

/** Returns the lines to print. */
async function init(folder: string, prints: boolean): Promise<readonly string[]> {
  if (statSync(folder, { throwIfNoEntry: false })?.isDirectory() !== true)
    throw new UsageError(`${folder} is not a folder`);
  const files = filesIn(folder);
  if (files.has('stellwerk.yml')) throw new UsageError(`stellwerk.yml is not read; rename it to ${manifestFile}`);
  const candidate = await composeCandidate(folder);
  if (candidate?.isPreferred && candidate.stack.folder === resolve(folder)) {
    if (prints) return (await import('./compose-manifest.ts')).manifestLines(candidate.stack);
    const kept = `"stellwerk deploy" reads ${candidate.stack.loaded.files.join(' and ')}. To see the equivalent manifest, add --print.`;
    return [kept, write(folder, [manifestFile, withHeader('')]), '', nextStep];
  }
  const kind = kindOf(folder, null);
  if (!prints && (kind === 'vagga' || kind === 'lithos'))
    throw new Error(`this is a ${kind} project, which "stellwerk deploy" builds without a Dockerfile`);
  const starter = starterOf(folder);
  const [own] = existing(files, ['Dockerfile', 'Containerfile']);
  // The other files of a starter fit only its own Dockerfile.
  if (!prints && own !== undefined && files.text(own) !== starter?.dockerfile) {
    const manifest = withHeader(procfileManifest(folder) ?? '');
    return [`Kept ${own}, which exists.`, write(folder, [manifestFile, manifest]), '', nextStep];
  }
  if (starter === null && own !== undefined)
    throw new Error(
      `there is nothing to print, because no language is recognised in this folder. Its own ${own} is enough to deploy it`,
    );
  if (starter === null) throw new Error(files.has('index.html') ? needsNoBuild : notRecognised);
  if (prints) {
    process.stderr.write(plainText(starter.notes.map((note) => `note: ${note}`)));
    return filesOf(starter).map(([name, text]) => `==> ${name} <==\n${text}`);
  }
  // With a Dockerfile in the folder, deploy no longer adds these keys, among which are the volumes.
  const lacksKeys = files.has(manifestFile) && !files.text(manifestFile).includes(starter.manifest);
  return [
    `Found ${starter.title}.`,
    ...filesOf(starter).map((file) => write(folder, file)),
    ...(lacksKeys
      ? [
          '',
          `The Dockerfile needs these keys. Add those that your ${manifestFile} lacks:`,
          '',
          starter.manifest.trimEnd(),
        ]
      : []),
    ...(starter.notes.length > 0 ? ['', ...starter.notes.map((note) => `- ${note}`)] : []),
    '',
    nextStep,
  ];
}

const nextStep = `Next: name your cluster in ${manifestFile}, and run "stellwerk deploy".`;
const needsNoBuild = 'this site has no build script, so "stellwerk deploy" publishes the folder without a Dockerfile';
const notRecognised = `no app is recognised in this folder. Write a Dockerfile, or add what is missing:
  Node.js  package.json with a start script, or with a build script for a static site
  Python   requirements.txt, pyproject.toml or Pipfile.lock, and manage.py, app.py, main.py or a Procfile
  Go       go.mod, and a main package in this folder or below cmd
  Ruby     Gemfile, and config.ru or a Procfile
  PHP      index.php in this folder, in public or in web`;

function filesOf({ dockerfile, ignore, manifest }: Starter): readonly NewFile[] {
  return [
    ['Dockerfile', dockerfile],
    ['.dockerignore', ignore],
    [manifestFile, withHeader(manifest)],
  ];
}

function withHeader(manifest: string): string {
  return `# cluster: ssh://deploy@example.com\n${manifest}`;
}

function write(folder: string, [name, text]: NewFile): string {
  try {
    writeFileSync(join(folder, name), text, { flag: 'wx' });
    return `Wrote ${name}.`;
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code === 'EEXIST') return `Kept ${name}, which exists.`;
    throw new Error(`${join(folder, name)} cannot be written (${code})`);
  }
}
