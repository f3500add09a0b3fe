import { BroadcastChannel } from 'node:worker_threads';
import '../../../src/agent/http-threads/worker.ts';

// The real thread, with an error that tests can trigger.
const bug = new BroadcastChannel('front-test');
bug.onmessage = () => {
  throw new Error('a bug in the thread of HTTP');
};
bug.unref();
