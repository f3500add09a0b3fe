// readers.mjs PORT CONNECTIONS SECONDS PATH…: requests the paths in turn over this many connections, and prints how
// often it got status 200.
import { Agent, get } from 'node:http';

const [port, connections, seconds] = process.argv.slice(2, 5).map(Number);
const paths = process.argv.slice(5);
const agent = new Agent({ keepAlive: true, maxSockets: connections });
const end = Date.now() + seconds * 1000;
const seen = {};
const count = (what) => {
  seen[what] = (seen[what] ?? 0) + 1;
};

const once = (path) =>
  new Promise((resolve) => {
    const request = get({ agent, host: '127.0.0.1', port, path }, (response) => {
      count(response.statusCode);
      response.on('end', resolve).on('error', resolve).resume();
    });
    request.on('error', (error) => {
      count(error.code);
      resolve();
    });
  });

await Promise.all(
  Array.from({ length: connections }, async (_, index) => {
    for (let n = index; Date.now() < end; n++) await once(paths[n % paths.length]);
  }),
);
process.stdout.write(JSON.stringify(seen));
process.exit(0);
