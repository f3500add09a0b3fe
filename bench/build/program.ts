// Builds the Dockerfile of the working folder as `stellwerk deploy` does, and lists the files of the result.
import { buildDockerfile } from '../../src/vagga/dockerfile/build/build.ts';
import { listImage } from '../../src/vagga/dockerfile/build/list-image.ts';
import { readDockerfile } from '../../src/vagga/dockerfile/read.ts';

export async function buildOnce(): Promise<void> {
  const built = await buildDockerfile({
    ...readDockerfile(process.cwd(), null, null),
    ...{ target: null, args: new Map(), secrets: new Map(), platform: null },
    ...{ force: process.argv.includes('--no-cache'), keepsTags: process.argv.includes('--pinned') },
    ...{ env: process.env, onEvent() {} },
  });
  process.stdout.write(`${listImage(built).length}\n`);
}
