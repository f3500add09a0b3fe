import { parentPort, workerData } from 'node:worker_threads';
import { yieldToOthers } from '../../base/nice.ts';
import { promqlRoutes } from '../../cantal/promql/routes.ts';
import { costLimit } from '../../cantal/query/cost.ts';
import { queryStream } from '../../cantal/query-stream.ts';
import { cantalRoutes } from '../../cantal/routes.ts';
import { startCantal } from '../../cantal/shell.ts';
import { problem, type Route, type Stream } from '../../http/route.ts';
import { openScanner } from '../../native/export.ts';
import { guardedRoutes } from '../reading/apply.ts';
import { owner } from './owner.ts';
import { poster } from './poster.ts';
import type { ToOwner } from './protocol.ts';
import type { ReaderFacts } from './reader-facts.ts';
import type { ReaderData, ReaderReport } from './reader-thread.ts';
import { sharedFollow, sharedMessages } from './shared-follow.ts';

/**
 * The program of the thread that answers questions about metrics and processes, with its own view of the scanner's
 * store.
 */

const port = parentPort;
if (port === null) throw new Error('this is a worker thread');
const { own, routes, streams } = workerData as ReaderData;
const { scanner, node, ...facts } = own as ReaderFacts;

yieldToOthers();
const report = (what: string, error: unknown) =>
  port.postMessage({ kind: 'report', what, error: String(error) } satisfies ReaderReport);
const cantal = startCantal({ ...facts, scanner: openScanner(scanner), log: (line) => report('a query', line) });
const cost = costLimit();
// The cgroup of a process names its app, so this thread needs no list of apps.
const known = guardedRoutes([...cantalRoutes(cantal, null, node, cost), ...promqlRoutes(cantal, cost)], () => []);
const pages = sharedMessages(queryStream({ onScan: cantal.onScan, follow: sharedFollow(cantal) }, cost));

const elsewhere: Route = {
  method: 'GET',
  path: '',
  access: 'read',
  summary: '',
  handle: ({ path }) => problem(500, `${path} is not answered here`),
};
const answers = owner(
  {
    routes: routes.map((name) => known.find(({ method, path }) => `${method} ${path}` === name) ?? elsewhere),
    streams: streams.map((path): Stream => (path === pages.path ? pages : { ...pages, path })),
    peerStreams: [],
    report,
  },
  poster(port),
);
port.on('message', (message: ToOwner) => answers.receive(message));
