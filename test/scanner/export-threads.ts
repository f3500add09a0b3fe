/** The program of export.test.ts: several threads read one scanner, and end in the order given by `argv`. */
import { once } from 'node:events';
import { isMainThread, parentPort, Worker, workerData } from 'node:worker_threads';
import { openScanner, type ScannerHandle, shareScanner } from '../../src/native/export.ts';
import { createScanner, type Scanner } from '../../src/native/scanner.ts';

type Role = { readonly role: 'owner' } | { readonly role: 'reader'; readonly handle: ScannerHandle };

/** Reads everything that the scanner offers. */
function read(scanner: Scanner): string {
  const { generation, timestamp, fresh } = scanner.snapshot();
  const keys = scanner.keysSince(0);
  const uptime = keys.find(({ labels }) => labels.metric === 'uptime');
  const id = uptime?.id ?? -1;
  const all = [scanner.processes(), scanner.states(), scanner.anomalies(), scanner.messages()].map(Array.isArray);
  const numbers = [
    (scanner.history(id, 5)?.values.length ?? 0) > 0,
    scanner.floats(id, timestamp, new Float64Array(1)),
    fresh[id],
  ];
  return JSON.stringify({
    keys: keys.length > 100,
    generation: generation > 0,
    numbers,
    all,
    health: scanner.health().scans > 0,
    keyGeneration: scanner.keyGeneration() >= 0,
  });
}

const start = (data: Role): Worker => new Worker(new URL(import.meta.url), { workerData: data });
const say = (text: string): void => void process.stdout.write(`${text}\n`);

async function main(order: string): Promise<void> {
  if (order === 'owner-first') {
    const owner = start({ role: 'owner' });
    const [handle] = (await once(owner, 'message')) as [ScannerHandle];
    const reader = openScanner(handle);
    const before = read(reader);
    await owner.terminate();
    say(String(read(reader) === before));
    const second = start({ role: 'reader', handle });
    say(String((await once(second, 'message'))[0] === before));
    await once(second, 'exit');
    return;
  }
  const scanner = createScanner({ intervalMs: 10 });
  await new Promise<void>((resolve) => scanner.start(() => resolve()));
  const readers = [1, 2].map(() => start({ role: 'reader', handle: shareScanner(scanner) }));
  const answers = await Promise.all(readers.map(async (reader) => (await once(reader, 'message'))[0]));
  say(String(answers.every((answer) => answer === read(scanner))));
  if (order === 'together') process.exit(0);
  await Promise.all(readers.map((reader) => reader.terminate()));
  say(read(scanner));
  scanner.stop();
}

async function work(role: Role): Promise<void> {
  if (role.role === 'owner') {
    const scanner = createScanner({ intervalMs: 10 });
    scanner.start(() => parentPort?.postMessage(shareScanner(scanner)));
    return;
  }
  const scanner = openScanner(role.handle);
  // Notified of each scan, as long as there are scans.
  const told = new Promise<void>((resolve) => scanner.start(() => resolve()));
  await Promise.race([told, new Promise((resolve) => setTimeout(resolve, 200))]);
  parentPort?.postMessage(read(scanner));
  // Runs until it is ended from outside, or until there are no more scans.
  while (Date.now() - scanner.snapshot().timestamp < 1000) {
    read(scanner);
    await new Promise(setImmediate);
  }
  scanner.stop();
}

await (isMainThread ? main(process.argv[2] ?? '') : work(workerData as Role));
