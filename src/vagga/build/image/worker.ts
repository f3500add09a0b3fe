/**
 * The image worker is a separate process that sees the host's files. It runs as root of the container's user namespace,
 * so owners appear as in the container. Its only argument is an ImageJob as JSON. On failure it prints the error to
 * stderr and exits with 1.
 */
import { createReadStream, mkdirSync } from 'node:fs';
import { readUrl } from '../download.ts';
import type { ImageJob } from './job.ts';
import { packImage } from './pack.ts';
import { unpackImage } from './unpack.ts';

async function work(job: ImageJob): Promise<void> {
  process.umask(0o022);
  switch (job.kind) {
    case 'pack':
      return packImage(job.root, job.compression, process.stdout);
    case 'unpack':
      mkdirSync(job.root, { mode: 0o755 });
      if (/^https?:\/\//.test(job.source)) {
        const environment = new Map(Object.entries(job.environment));
        return readUrl(job.source, environment, (body) => unpackImage(body, job.root));
      }
      return unpackImage(createReadStream(job.source), job.root);
    default:
      return job satisfies never;
  }
}

try {
  await work(JSON.parse(process.argv[2] ?? '') as ImageJob);
} catch (error) {
  process.stderr.write(`ERROR: ${(error as Error).message}\n`);
  // An open stream must not keep the process alive.
  process.exit(1);
}
