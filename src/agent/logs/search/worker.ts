// The thread of one search.
import { parentPort, workerData } from 'node:worker_threads';
import { yieldToOthers } from '../../../base/nice.ts';
import { type SearchJob, search } from './scan.ts';

yieldToOthers();
parentPort?.postMessage(search(workerData as SearchJob));
