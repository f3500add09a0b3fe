// The program of the thread that runs bulk jobs on its own view of the scanner's store.
import { parentPort, workerData } from 'node:worker_threads';
import { yieldToOthers } from '../../base/nice.ts';
import { openScanner } from '../../native/export.ts';
import { archiveIn } from '../archive/reader.ts';
import { scannerSource } from '../scanner-source.ts';
import { bulkJobs } from './jobs.ts';
import type { BulkData, JobMessage } from './thread.ts';

const port = parentPort;
if (port === null) throw new Error('this is a worker thread');

yieldToOthers();
const { scanner: handle, archive } = workerData as BulkData;
const scanner = openScanner(handle);
// The agent reports the damaged files that it finds moved aside.
const source = scannerSource(scanner, false, archive === undefined ? undefined : archiveIn(archive, () => {}));
const jobs = bulkJobs(() => ({
  source: source.now(),
  get processes() {
    return scanner.processes();
  },
}));
// An error ends the thread, which fails the job.
port.on('message', async ({ name, argument }: JobMessage) => port.postMessage(await jobs[name](argument as never)));
