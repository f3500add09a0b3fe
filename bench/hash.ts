import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { availableParallelism, tmpdir } from 'node:os';
import { join } from 'node:path';
import { folderCache, type HashCache } from '../src/vagga/version/cache.ts';
import { hashTree } from '../src/vagga/version/files.ts';
import { compileSelection } from '../src/vagga/version/rules.ts';
import { openStream } from '../src/vagga/version/stream.ts';
import { Peers } from './peers.ts';
import { need } from './programs.ts';
import { type BenchRow, median } from './row.ts';

/** Similar to a checkout with its dependencies: a thousand folders with files of 0 to 4 KiB. */
const small = { folders: 1_000, each: 100 };
const large = { files: 4, mebibytes: 64 };
const rounds = 3;
/** The cache is used only if the last change of a file is older than this. */
const trustedAfterMs = 2_500;
const threads = availableParallelism();

/** Elapsed time and processor time in milliseconds. */
interface Cost {
  readonly time: number;
  readonly cpu: number;
}

interface Measured {
  readonly own: ReadonlyMap<string, readonly Cost[]>;
  /** Also has our own ways. */
  readonly peers: Peers<Cost>;
}

/**
 * Computes the version of a step that uses a whole tree, from listing the folders to the hash. Compares it with tools
 * that hash each file. These get their list from `find`, and neither sort it nor read modes and owners.
 */
export async function measure(): Promise<readonly BenchRow[]> {
  const folder = mkdtempSync(join(tmpdir(), 'stellwerk-bench-hash-'));
  try {
    const many = makeSmall(join(folder, 'small'));
    makeLarge(join(folder, 'large'));
    await new Promise((resolve) => setTimeout(resolve, trustedAfterMs));
    const cache = folderCache(join(folder, 'cache'));
    const smallRows = rowsOf(
      `${small.folders * small.each} small files (${many} MiB)`,
      await costs(folder, 'small', 500, cache),
    );
    const largeRows = rowsOf(`${large.files} files of ${large.mebibytes} MiB`, await costs(folder, 'large', 1, cache));
    return [
      smallRows('time', 'threads', 'sha256sum', 1),
      smallRows('time', 'threads', 'b2sum', 1),
      smallRows('time', 'threads', 'b3sum', 1),
      smallRows('time', 'threads', 'one thread', 1),
      smallRows('cpu', 'one thread', 'sha256sum', 1),
      smallRows('cpu', 'one thread', 'b2sum', 1),
      smallRows('cpu', 'one thread', 'b3sum', 1),
      smallRows('cpu', 'cache', 'one thread', 0.5),
      largeRows('time', 'threads', 'sha256sum', 1),
      // These programs hash files in parallel, or even parts of a file. Ours computes a single hash of all files.
      largeRows('time', 'threads', 'b2sum', null),
      largeRows('time', 'threads', 'b3sum', null),
      largeRows('cpu', 'one thread', 'b2sum', 1),
      largeRows('time', 'cache', 'threads', 0.1),
    ];
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

/** `share`: number of files that xargs passes to one process. */
async function costs(folder: string, source: string, share: number, cache: HashCache): Promise<Measured> {
  const theirs = (program: string): Cost =>
    pipeline(`find ${join(folder, source)} -type f -print0 | xargs -0 -P ${threads} -n ${share} ${need(program)}`);
  const own: Readonly<Record<string, () => Promise<Cost>>> = {
    'one thread': () => ours(folder, source, 1),
    threads: () => ours(folder, source, threads),
    cache: () => ours(folder, source, threads, cache),
  };
  const values = new Map<string, Cost[]>(Object.keys(own).map((name) => [name, []]));
  const peers = new Peers<Cost>();
  // The first round is not counted; it fills the page cache and our own cache.
  for (let round = 0; round <= rounds; round++) {
    for (const [name, run] of Object.entries(own)) {
      const cost = await run();
      if (round > 0) values.get(name)?.push(cost);
    }
    for (const name of ['sha256sum', 'b2sum', 'b3sum']) {
      const cost = await peers.attempt(name, () => theirs(name));
      if (round > 0 && cost !== undefined) await peers.measure(name, () => cost);
    }
  }
  // Our own ways are compared with each other too.
  for (const [name, costs] of values) for (const cost of costs) await peers.measure(name, () => cost);
  return { own: values, peers };
}

function rowsOf(what: string, { own: values, peers }: Measured) {
  const words: Readonly<Record<string, string>> = {
    threads: `${threads} threads`,
    cache: 'nothing changed',
    sha256sum: `sha256sum, xargs -P ${threads}`,
    b2sum: `b2sum, xargs -P ${threads}`,
    b3sum: `b3sum, xargs -P ${threads}`,
  };
  return (kind: keyof Cost, own: string, peer: string, maxRatio: number | null): BenchRow => {
    const of = (cost: Cost): number => cost[kind];
    const figure = `${kind === 'cpu' ? 'CPU' : 'time'} of ${what}, ${words[own] ?? own}`;
    const row = { bench: 'hash', figure, value: median((values.get(own) ?? []).map(of)), unit: 'ms' };
    return peers.row(row, peer, of, maxRatio === null ? undefined : { maxRatio }, words[peer]);
  };
}

async function ours(folder: string, source: string, count: number, cache?: HashCache): Promise<Cost> {
  const [start, before] = [process.hrtime.bigint(), process.cpuUsage()];
  await version(folder, source, count, cache);
  const { user, system } = process.cpuUsage(before);
  return { time: Number(process.hrtime.bigint() - start) / 1e6, cpu: (user + system) / 1e3 };
}

/** Uses bash, whose `time` includes all processes of a pipeline. */
function pipeline(command: string): Cost {
  const script = `TIMEFORMAT='%3R %3U %3S'; time { ${command}; } > /dev/null`;
  const { status, stderr } = spawnSync('bash', ['-c', script], {
    encoding: 'utf8',
    env: { ...process.env, LC_ALL: 'C' },
  });
  const [real, user, system] = stderr.trim().split(' ').map(Number);
  if (status !== 0 || real === undefined || user === undefined || system === undefined) {
    throw new Error(`${command}: ${stderr}`);
  }
  return { time: real * 1000, cpu: (user + system) * 1000 };
}

async function version(root: string, source: string, count: number, cache?: HashCache): Promise<void> {
  const selection = compileSelection({ ignoreRegex: null, includeRegex: null, rules: [], noDefaultRules: false });
  if (selection.kind === 'invalid') throw new Error(selection.message);
  const stream = openStream({ threads: count, details: false, ...(cache === undefined ? {} : { cache }) });
  const stop = await hashTree(
    stream,
    {
      root,
      source,
      rootName: '/work',
      form: 'copy',
      preserveModes: false,
      umask: 0o002,
      ownerUid: -1,
      ownerGid: -1,
      uidMap: [],
      gidMap: [],
      judge: selection.judge,
    },
    count,
    () => undefined,
  );
  if (stop !== null) throw new Error(stop.reason);
  stream.finish();
}

function makeSmall(folder: string): number {
  let bytes = 0;
  const text = Buffer.alloc(4096, 'some text of a program, and a line\n');
  for (let index = 0; index < small.folders; index++) {
    const inner = join(folder, `package-${index}`);
    mkdirSync(inner, { recursive: true });
    for (let file = 0; file < small.each; file++) {
      const size = (index * 7919 + file * 104_729) % 4096;
      writeFileSync(join(inner, `file-${file}.js`), text.subarray(0, size));
      bytes += size;
    }
  }
  return Math.round(bytes / 2 ** 20);
}

function makeLarge(folder: string): void {
  mkdirSync(folder);
  const block = Buffer.alloc(2 ** 20, 'a block of a mebibyte\n');
  for (let index = 0; index < large.files; index++) {
    for (let part = 0; part < large.mebibytes; part++) {
      writeFileSync(join(folder, `large-${index}`), block, { flag: 'a' });
    }
  }
}
