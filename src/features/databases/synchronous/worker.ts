// The thread that receives one log. Commits wait for it, so it must not wait for the agent's other work.
import { parentPort, workerData } from 'node:worker_threads';
import { LogFolder } from './log-folder.ts';
import { LogStream, type Steering } from './log-stream.ts';

export interface ReceiverData {
  readonly folder: string;
  readonly epoch: number;
}

const { folder, epoch } = workerData as ReceiverData;
const stream = new LogStream(new LogFolder(folder), epoch, (news) => parentPort?.postMessage(news));
parentPort?.on('message', (steering: Steering) => stream.steer(steering));
void stream.run();
