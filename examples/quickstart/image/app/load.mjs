// Load generator: sends RATE requests a minute over persistent connections, round-robin to TARGET_COUNT ports starting
// at TARGET_PORT. With nginx, the target is the node's router (one port), otherwise the node's web instances.
import { Agent, get } from 'node:http';
import { exportValues } from './values.mjs';

const { NODE, RATE, TARGET_COUNT, TARGET_HOST, TARGET_PORT } = process.env;
const rate = Number(RATE);
const ports = Array.from({ length: Number(TARGET_COUNT) }, (_, index) => Number(TARGET_PORT) + index);
const labels = { group: 'load', node: NODE };
const [sent, failed] = [0, 1];
const set = exportValues([
  ['counter 8', { metric: 'sent', ...labels }],
  ['counter 8', { metric: 'failed', ...labels }],
]);
const counts = [0, 0];
function count(index) {
  return set(index, ++counts[index]);
}

const maxWaiting = 32;
const agent = new Agent({ keepAlive: true, maxSockets: 8 });
let waiting = 0;
let turn = 0;

function send() {
  // A target that does not keep up loses requests, and the loss is counted.
  if (waiting >= maxWaiting) return count(failed);
  waiting++;
  let open = true;
  const end = (index) => {
    if (!open) return;
    open = false;
    waiting--;
    count(index);
  };
  const port = ports[turn++ % ports.length];
  const request = get({ host: TARGET_HOST, port, agent, timeout: 5000 }, (response) => {
    response.resume();
    response.on('end', () => end(response.statusCode === 200 ? sent : failed));
    response.on('close', () => end(failed));
  });
  request.on('timeout', () => request.destroy());
  request.on('error', () => end(failed));
}

process.on('SIGTERM', () => process.exit(0));
if (ports.length === 0) {
  console.log('load: no target yet');
  setInterval(() => {}, 60_000);
} else {
  console.log(`load: ${rate} requests a minute to ${TARGET_HOST}:${ports.join(', ')}`);
  // An absolute schedule catches up after a delay, but by at most one second.
  let nextAt = performance.now();
  setInterval(() => {
    const now = performance.now();
    nextAt = Math.max(nextAt, now - 1000);
    for (; nextAt <= now; nextAt += 60_000 / rate) send();
  }, 10);
}
