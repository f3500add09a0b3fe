// Builds cases with Docker, and stores the results. Arguments: the folder of the cases, and parts of the names of cases or
// their files. Without a name, it records the cases that have no result.
import { execFile } from 'node:child_process';
import { createReadStream, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, posix } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { promisify } from 'node:util';
import { extract } from 'tar-stream';
import { nameAndValue } from '../../../src/vagga/dockerfile/language/words.ts';
import { type Case, type Inputs, inputsOf, readCases, writeCases } from './cases.ts';
import { serveDownloads, writeBaseImages, writeContext } from './fixtures.ts';
import { describeImage, failure, type ImageFile } from './result.ts';

const [casesFolder = '', ...names] = process.argv.slice(2);
const scratch = mkdtempSync(join(tmpdir(), 'record-dockerfiles-'));
const context = join(scratch, 'context');
const tag = 'test-result';

async function docker(...words: readonly string[]): Promise<string> {
  return (await promisify(execFile)('docker', words)).stdout.trim();
}

async function filesOf(archive: string): Promise<readonly ImageFile[]> {
  const files = new Map<string, ImageFile>();
  for await (const entry of createReadStream(archive).pipe(extract())) {
    const { name, type, mode = 0, uid = 0, gid = 0, linkname } = entry.header;
    const path = posix.resolve('/', name).slice(1);
    const data = await buffer(entry);
    const first = type === 'link' ? files.get(linkname ?? '') : undefined;
    if (first !== undefined) files.set(path, { ...first, path });
    else if (type === 'file' || type === 'directory' || type === 'symlink') {
      const content = type === 'symlink' ? Buffer.from(linkname ?? '') : data;
      files.set(path, { path, kind: type, mode: mode & 0o7777, uid, gid, content, inode: path });
    } else throw new Error(`${name} is a ${type}, which a result cannot describe`);
  }
  return [...files.values()];
}

/** `docker image inspect` would add fields that the image does not have. */
async function savedConfig(): Promise<object> {
  await docker('save', `--output=${scratch}/saved.tar`, tag);
  await docker('rmi', tag);
  const files = await filesOf(`${scratch}/saved.tar`);
  const json = (name: string) => JSON.parse(String(files.find(({ path }) => path === name)?.content));
  return json(json('manifest.json')[0].Config).config;
}

async function build({ text, ignore, target, args, secrets }: Inputs): Promise<string> {
  writeFileSync(join(scratch, 'Dockerfile'), text);
  writeFileSync(join(scratch, 'Dockerfile.dockerignore'), ignore);
  const secretOptions = secrets.map(nameAndValue).map(([id, value], index) => {
    writeFileSync(join(scratch, `secret-${index}`), value ?? '');
    return `--secret=id=${id},src=${scratch}/secret-${index}`;
  });
  const words = [
    ...['buildx', 'build', context, `--file=${scratch}/Dockerfile`, `--target=${target ?? ''}`, ...secretOptions],
    ...args.map((arg) => `--build-arg=${arg}`),
  ];
  try {
    await docker(...words, '--no-cache', '--load', `--tag=${tag}`);
  } catch (error) {
    console.log(`    ${String(error).match(/^ERROR.*/m)?.[0] ?? error}`);
    return failure;
  }
  await docker(...words, `--output=type=tar,dest=${scratch}/root.tar`);
  return describeImage(await savedConfig(), await filesOf(`${scratch}/root.tar`));
}

async function builderName(): Promise<string> {
  const about = await docker('buildx', 'inspect');
  if (/^Driver:\s+docker$/m.test(about)) return `Docker ${await docker('version', '--format={{.Server.Version}}')}`;
  return `BuildKit ${/^BuildKit(?: version)?:\s+(\S+)/im.exec(about)?.[1]}`;
}

function isWanted({ file, name, result }: Case): boolean {
  return names.length === 0 ? result === '' : names.some((part) => `${file} ${name}`.includes(part));
}

const downloads = await serveDownloads();
try {
  await writeContext(context);
  for (const archive of (await writeBaseImages(scratch)).values()) await docker('load', `--input=${archive}`);
  const builder = await builderName();
  const cases: Case[] = [];
  for (const each of readCases(casesFolder)) {
    if (isWanted(each)) console.log(`${each.file}: ${each.name}`);
    cases.push(isWanted(each) ? { ...each, builder, result: await build(inputsOf(each, downloads.url)) } : each);
  }
  writeCases(casesFolder, cases);
} finally {
  downloads.close();
  rmSync(scratch, { recursive: true });
}
