// story-visitors.mjs DOMAIN FIRST_ORDER IP...: visits the shop at each address until its standard input ends, and prints
// each result as a line of JSON. No request is repeated. A visitor waits for each answer, so a slow machine gets less load.
import { request } from 'node:http';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';

const pauseMs = 100;
/** An order starts three processes, so most requests only ask for the page. */
const requestsPerOrder = 15;
/** Only a request that hangs takes that long. */
const timeoutMs = 180_000;

const [domain, firstOrder, ...ips] = process.argv.slice(2);
let nextOrder = Number(firstOrder);
process.stdin.resume();

/** @type {(ip: string, order: number | null) => Promise<{ status: number | string, body: string }>} */
async function send(ip, order) {
  const what = order === null ? { path: '/' } : { method: 'POST', path: `/cgi-bin/orders?${order}` };
  const options = {
    ...what,
    host: ip,
    headers: { host: domain },
    agent: false,
    signal: AbortSignal.timeout(timeoutMs),
  };
  try {
    const response = await new Promise((resolve, reject) => request(options, resolve).on('error', reject).end());
    return { status: response.statusCode, body: await text(response) };
  } catch (error) {
    return { status: String(error), body: '' };
  }
}

/** @type {(ip: string) => Promise<void>} */
async function visit(ip) {
  for (let count = 0; !process.stdin.readableEnded; count++) {
    const order = count % requestsPerOrder === 0 ? nextOrder++ : null;
    const sentAt = new Date().toISOString();
    process.stdout.write(`${JSON.stringify({ ip, sentAt, order, ...(await send(ip, order)) })}\n`);
    await sleep(pauseMs);
  }
}

await Promise.all(ips.map(visit));
