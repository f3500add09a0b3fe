// The base images, the context and the downloads that all cases share.
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { chmodSync, linkSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { gzipSync } from 'node:zlib';
import { pack } from 'tar-stream';
import { machinePlatform } from '../../../src/oci/platform.ts';

export interface Entry {
  /** Without a leading slash. */
  readonly path: string;
  readonly kind: 'file' | 'directory' | 'symlink' | 'link';
  readonly mode: number;
  readonly uid: number;
  readonly gid: number;
  /** The target for both kinds of links. */
  readonly content: Buffer;
}

function entry(kind: Entry['kind'], path: string, content: string | Buffer, mode: number, uid = 0): Entry {
  return { path, kind, mode, uid, gid: uid === 0 ? 0 : uid + 1, content: Buffer.from(content) };
}

const folder = (path: string, mode = 0o755, uid = 0): Entry => entry('directory', path, '', mode, uid);
const file = (path: string, content: string | Buffer = path, mode = 0o644, uid = 0): Entry =>
  entry('file', path, content, mode, uid);
const symlink = (path: string, target: string): Entry => entry('symlink', path, target, 0o777);
const hardLink = (path: string, target: string): Entry => entry('link', path, target, 0o644);

export function busybox(): Buffer {
  return readFileSync('/bin/busybox');
}

const programs =
  'cat chmod chown cp cut echo env find grep hostname id ln ls mkdir mkfifo mv rm sh sort stat touch tr xargs';

export function baseEntries(): readonly Entry[] {
  return [
    ...['bin', 'dev', 'etc', 'home', 'proc', 'run', 'sys', 'usr', 'usr/lib', 'var'].map((path) => folder(path)),
    ...[folder('tmp', 0o1777), folder('root', 0o700), folder('home/app', 0o750, 1000)],
    ...[symlink('lib', 'usr/lib'), symlink('var/run', '/run')],
    file('bin/busybox', busybox(), 0o755),
    ...programs.split(' ').map((name) => symlink(`bin/${name}`, 'busybox')),
    file('etc/passwd', 'root:x:0:0::/root:/bin/sh\napp:x:1000:1001::/home/app:/bin/sh\n'),
    file('etc/group', 'root:x:0:\napp:x:1001:\nstaff:x:50:app\n'),
    ...[folder('data'), file('data/one'), folder('data/sub', 0o750, 33), file('data/sub/two', 'two', 0o640, 33)],
  ];
}

const path = 'PATH=/usr/local/bin:/bin';

export const baseConfigs = {
  'test-base': { Env: [path], Cmd: ['sh'] },
  'test-bare': {},
  'test-configured': {
    ...{ Env: ['A=base', path, 'B=base'], Entrypoint: ['/start'], Cmd: ['serve'], User: 'app', WorkingDir: '/srv' },
    ...{ Labels: { a: 'base', b: 'base' }, ExposedPorts: { '80/tcp': {} }, Volumes: { '/data': {} } },
    ...{ StopSignal: 'SIGQUIT', Shell: ['/bin/sh', '-ec'], Healthcheck: { Test: ['CMD', 'check'], Retries: 2 } },
  },
  'test-triggers': {
    Env: [path],
    OnBuild: ['ARG N=default', 'WORKDIR /w', 'COPY a.txt .', 'RUN <<EOF\necho $N > n\nEOF', 'ENV SEEN=yes'],
  },
} as const;

async function tarOf(entries: readonly Entry[]): Promise<Buffer> {
  const tar = pack();
  for (const { path: name, kind: type, mode, uid, gid, content } of entries) {
    const header = { name, type, mode, uid, gid, mtime: new Date(0) };
    if (type === 'file') tar.entry(header, content);
    else tar.entry({ ...header, linkname: content.toString() });
  }
  tar.finalize();
  return buffer(tar);
}

/** Writes each base image as `docker save` would, and returns the files by the names of the images. */
export async function writeBaseImages(into: string): Promise<ReadonlyMap<string, string>> {
  const layer = await tarOf(baseEntries());
  const rootfs = { type: 'layers', diff_ids: [`sha256:${createHash('sha256').update(layer).digest('hex')}`] };
  const files = new Map<string, string>();
  for (const [name, config] of Object.entries(baseConfigs)) {
    const image = { os: 'linux', architecture: machinePlatform().architecture, config, rootfs, history: [{}] };
    const manifest = [{ Config: 'config.json', RepoTags: [`${name}:latest`], Layers: ['layer.tar'] }];
    const parts = [file('manifest.json', JSON.stringify(manifest)), file('config.json', JSON.stringify(image))];
    files.set(name, join(into, `${name}.tar`));
    writeFileSync(join(into, `${name}.tar`), await tarOf([...parts, file('layer.tar', layer)]));
  }
  return files;
}

function archive(): Promise<Buffer> {
  return tarOf([
    ...[folder('pkg', 0o750, 70), file('pkg/tool', 'tool', 0o4755, 70), symlink('pkg/link', 'tool')],
    ...[file('pkg/first'), hardLink('pkg/second', 'pkg/first'), file('implied/file')],
  ]);
}

async function contextEntries(): Promise<readonly Entry[]> {
  const tar = await archive();
  return [
    ...[file('a.txt'), file('b.txt', 'b.txt', 0o600), file('run.sh', '#!/bin/sh\necho ran "$@"\n', 0o775)],
    ...[file('.hidden'), file('with space'), file('grüße'), file('[id].js'), folder('empty', 0o700)],
    ...[folder('src', 0o775), file('src/main.js'), file('src/notes.md'), folder('src/lib', 0o750)],
    ...[file('src/lib/util.js'), file('src/lib/notes.md')],
    ...['apps', 'apps/api', 'apps/web'].map((name) => folder(name, 0o775)),
    ...['api/package.json', 'api/api.js', 'web/package.json'].map((name) => file(`apps/${name}`)),
    ...[folder('links'), symlink('links/file', '../a.txt'), symlink('links/folder', '../src/lib')],
    ...[symlink('links/absolute', '/b.txt'), symlink('links/dangling', 'nowhere')],
    ...[folder('hard'), file('hard/first'), hardLink('hard/second', 'hard/first')],
    ...[folder('tars'), file('tars/plain.tar', tar), file('tars/gzip.bin', gzipSync(tar))],
    ...[file('tars/pkg.tar.xz', execFileSync('xz', { input: tar })), file('tars/text.tar.gz')],
    file('tars/special.tar', await tarOf([folder('.', 0o700, 70), file('one', 'new'), file('sub/three')])),
    file('tars/lib.tar', await tarOf([file('lib/through-link')])),
  ];
}

export async function writeContext(root: string): Promise<void> {
  mkdirSync(root);
  for (const { path: name, kind, mode, content } of await contextEntries()) {
    const place = join(root, name);
    if (kind === 'directory') mkdirSync(place);
    else if (kind === 'file') writeFileSync(place, content);
    else if (kind === 'link') linkSync(join(root, content.toString()), place);
    else symlinkSync(content, place);
    if (kind !== 'symlink') chmodSync(place, mode);
  }
}

/** `/pkg.tar` is an archive, and `/missing` does not exist. Every other path has the content `download`. */
export async function serveDownloads(): Promise<{ readonly url: string; close(): void }> {
  const tar = await archive();
  const server = createServer(({ url }, response) => {
    response.writeHead(url === '/missing' ? 404 : 200).end(url === '/pkg.tar' ? tar : 'download');
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  return {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    close: () => server.close().closeAllConnections(),
  };
}
