import { join, resolve } from 'node:path';
import { parseInteger } from '../../config/number-text.ts';
import { formatProblem } from '../../config/problem.ts';
import { ImageRefused } from '../../oci/refusal.ts';
import { progressLine } from '../../terminal/progress-line.ts';
import { loadMaster } from '../config/master.ts';
import { loadSandbox } from '../config/sandbox.ts';
import { importInto } from '../oci/import.ts';
import { servicePath } from '../oci/service.ts';

export interface ImageOptions {
  readonly source: string;
  readonly config: string;
  readonly sandbox?: string;
  readonly imageDir?: string;
  readonly maxBytes: string;
}

const usage = 2;

function fail(messages: readonly string[], code = 1): number {
  for (const message of messages) process.stderr.write(`lithos image import: ${message}\n`);
  return code;
}

/**
 * Prints the image name to use for `image:` in a process config. Exit code: 0 success, 1 failure, 2 invalid options.
 */
export async function importImage(options: ImageOptions): Promise<number> {
  const maxBytes = parseInteger(options.maxBytes);
  if (maxBytes === null || maxBytes < 1n)
    return fail([`--max-bytes ${options.maxBytes}: expected bytes, as 20Gi`], usage);
  const dir = imageDirOf(options);
  if ('problems' in dir) return fail(dir.problems, dir.code);
  const say = importProgress();
  try {
    const imported = await importInto({
      source: resolve(options.source),
      imageDir: dir.imageDir,
      maxBytes: Number(maxBytes),
      progress: say.progress,
    });
    say.end();
    const { losses, withoutService, existed } = imported;
    const notes = [
      ...(existed ? ['it is there already'] : []),
      ...(losses.owners > 0
        ? [`${losses.owners} files belong to you instead of their owners: only root can set owners`]
        : []),
      ...(losses.devices > 0
        ? [`${losses.devices} device files and FIFOs left out: containers have a /dev of their own`]
        : []),
      ...(losses.attributes > 0 ? [`${losses.attributes} extended attributes left out`] : []),
      ...(withoutService === null
        ? []
        : [`no ${servicePath}: ${withoutService}; write a container config of your own`]),
    ];
    for (const note of notes) process.stderr.write(`note: ${note}\n`);
    process.stdout.write(`${imported.name}\n`);
    return 0;
  } catch (error) {
    say.end();
    if (error instanceof ImageRefused) return fail([`${options.source}: ${error.message}`]);
    const { code, path, message } = error as NodeJS.ErrnoException;
    return fail([code === undefined ? message : `${path ?? options.source}: ${code}`]);
  }
}

function imageDirOf(
  options: ImageOptions,
): { readonly imageDir: string } | { readonly problems: readonly string[]; readonly code: number } {
  const { imageDir, sandbox, config } = options;
  if ((imageDir === undefined) === (sandbox === undefined)) {
    return { problems: ['expected --image-dir DIR or --sandbox NAME'], code: usage };
  }
  if (imageDir !== undefined) return { imageDir: resolve(imageDir) };
  const master = loadMaster(resolve(config));
  if (master.kind === 'refused') return { problems: master.problems.map(formatProblem), code: 1 };
  const box = loadSandbox(join(master.master.sandboxesDir, `${sandbox}.yaml`));
  if (box.kind === 'refused') return { problems: box.problems.map(formatProblem), code: 1 };
  return { imageDir: box.value.imageDir };
}

/** Updates a single line on a terminal. Otherwise prints one line per layer. */
function importProgress(): { progress(text: string): void; end(): void } {
  const line = progressLine(process.stderr);
  let last = '';
  return {
    progress(text) {
      if (text === last || (!line.isLive && text.endsWith('%'))) return;
      if (line.isLive) line.show(text);
      else process.stderr.write(`${text}\n`);
      last = text;
    },
    end: line.clear,
  };
}
