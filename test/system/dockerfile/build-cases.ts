// Builds all cases as the user of this process. Arguments: the folder of the cases, and the context.
// It prints an Outcome for each case, as one line of JSON.
import { readFileSync } from 'node:fs';
import pLimit from 'p-limit';
import { fromBytes } from '../../../src/base/byte-text.ts';
import { buildDockerfile } from '../../../src/vagga/dockerfile/build/build.ts';
import { listImage } from '../../../src/vagga/dockerfile/build/list-image.ts';
import { variablesOf } from '../../../src/vagga/dockerfile/language/variables.ts';
import { DockerfileError } from '../../../src/vagga/dockerfile/plan.ts';
import type { ImageEntry } from '../../../src/vagga/dockerfile/request.ts';
import { type Case, inputsOf, readCases } from './cases.ts';
import { serveDownloads } from './fixtures.ts';
import { describeImage, failure, type ImageFile } from './result.ts';

export interface Outcome {
  readonly name: string;
  readonly result: string;
  /** Empty if the build succeeded. */
  readonly error: string;
}

const [casesFolder = '', context = ''] = process.argv.slice(2);

function fileOf(entry: ImageEntry): ImageFile {
  const common = { ...entry, path: fromBytes(entry.path.slice(1)) };
  if (entry.kind === 'folder') return { ...common, kind: 'directory', content: Buffer.alloc(0) };
  if (entry.kind === 'link') return { ...common, kind: 'symlink', content: Buffer.from(entry.target, 'latin1') };
  return { ...common, kind: 'file', content: readFileSync(Buffer.from(entry.content, 'latin1')) };
}

async function outcomeOf(each: Case, server: string): Promise<Outcome> {
  const inputs = inputsOf(each, server);
  try {
    const image = await buildDockerfile({
      ...{ ...inputs, context, file: 'Dockerfile', platform: null, force: false, env: process.env, onEvent() {} },
      args: variablesOf(inputs.args),
      secrets: new Map([...variablesOf(inputs.secrets)].map(([id, value]) => [id, Buffer.from(value)])),
    });
    return { name: each.name, result: describeImage(image.config, listImage(image).map(fileOf)), error: '' };
  } catch (error) {
    return { name: each.name, result: error instanceof DockerfileError ? failure : 'crashes', error: String(error) };
  }
}

const downloads = await serveDownloads();
await pLimit(2).map(readCases(casesFolder), async (each) =>
  console.log(JSON.stringify(await outcomeOf(each, downloads.url))),
);
downloads.close();
