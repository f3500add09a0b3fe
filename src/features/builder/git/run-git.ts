// Runs git on a bare repository, without the configuration of the host.
import { spawn } from 'node:child_process';
import type { Writable } from 'node:stream';

export interface GitResult {
  readonly isFine: boolean;
  readonly output: Buffer;
  /** The end of its standard error. */
  readonly errors: string;
}

export interface GitOptions {
  readonly settings?: readonly string[];
  readonly env?: NodeJS.ProcessEnv;
}

const maxErrorLetters = 2_000;
/** Old versions of git and other tools have written these into many well-known histories. */
const harmlessFaults = [
  ...['zeroPaddedFilemode', 'zeroPaddedDate', 'badTimezone', 'badDate', 'badEmail', 'badName', 'missingEmail'],
  ...['missingSpaceBeforeDate', 'missingSpaceBeforeEmail', 'missingNameBeforeEmail', 'missingTaggerEntry'],
];
const usualSettings = [
  ...['transfer.fsckObjects=true', 'transfer.unpackLimit=1', 'core.hooksPath=/dev/null', 'pack.threads=1'],
  // A build may be reading the repository, so only `tidy` decides when objects go.
  ...['receive.autogc=false', 'maintenance.auto=false', 'gc.auto=0'],
  ...harmlessFaults.flatMap((id) => [`receive.fsck.${id}=ignore`, `fetch.fsck.${id}=ignore`]),
];

export function startGit(
  repository: string,
  words: readonly string[],
  { settings = [], env }: GitOptions = {},
): { readonly input: Writable; readonly result: Promise<GitResult> } {
  const child = spawn('git', [...[...usualSettings, ...settings].flatMap((each) => ['-c', each]), ...words], {
    cwd: repository,
    env: {
      ...{ PATH: process.env.PATH, LC_ALL: 'C', GIT_DIR: repository, GIT_TERMINAL_PROMPT: '0' },
      ...{ GIT_CONFIG_NOSYSTEM: '1', GIT_CONFIG_GLOBAL: '/dev/null', GIT_NO_REPLACE_OBJECTS: '1', ...env },
    },
  });
  const chunks: Buffer[] = [];
  let errors = '';
  child.stdout.on('data', (chunk: Buffer) => chunks.push(chunk));
  child.stderr.on('data', (chunk: Buffer) => {
    errors = `${errors}${chunk}`.slice(-maxErrorLetters);
  });
  // Its result explains more than a broken pipe.
  child.stdin.on('error', () => {});
  const result = new Promise<GitResult>((resolve) => {
    child.on('error', ({ message }) => resolve({ isFine: false, output: Buffer.alloc(0), errors: message }));
    child.on('close', (code) => resolve({ isFine: code === 0, output: Buffer.concat(chunks), errors: errors.trim() }));
  });
  return { input: child.stdin, result };
}

export function runGit(
  repository: string,
  words: readonly string[],
  options: GitOptions & { readonly input?: string } = {},
): Promise<GitResult> {
  const { input, result } = startGit(repository, words, options);
  input.end(options.input);
  return result;
}

/** The lines of its output. Throws if it fails. */
export async function gitLines(...call: Parameters<typeof runGit>): Promise<readonly string[]> {
  const { isFine, output, errors } = await runGit(...call);
  if (!isFine) throw new Error(`git ${call[1][0]} has failed: ${errors}`);
  return output.toString().split('\n').filter(Boolean);
}
