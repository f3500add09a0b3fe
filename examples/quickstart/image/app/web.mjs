// A small HTTP service that exports its request count to cantal. Instance N of the node listens on BASE_PORT + N.
import { createServer } from 'node:http';
import { exportValues } from './values.mjs';

const { BASE_PORT, LISTEN_HOST, LITHOS_NAME, NODE } = process.env;
const port = Number(BASE_PORT) + Number(LITHOS_NAME.split('.').at(-1));
const labels = { group: 'web', node: NODE };
const [requests, active, state] = [0, 1, 2];
const set = exportValues([
  ['counter 8', { metric: 'requests', ...labels }],
  ['level 8 signed', { metric: 'requests.active', ...labels }],
  ['state 64', { state: 'web', ...labels }],
]);
const counts = { requests: 0, active: 0 };

const server = createServer((_, response) => {
  set(requests, ++counts.requests);
  set(active, ++counts.active);
  response.on('close', () => set(active, --counts.active));
  response.setHeader('content-type', 'text/plain');
  response.end(`${NODE} ${LITHOS_NAME}\n`);
});
process.on('SIGTERM', () => {
  set(state, 'stopping');
  server.close(() => process.exit(0));
  server.closeIdleConnections();
  setTimeout(() => server.closeAllConnections(), 1000).unref();
});
server.listen({ host: LISTEN_HOST, port }, () => {
  set(state, 'serving');
  console.log(`web: listening on ${LISTEN_HOST}:${port}`);
});
