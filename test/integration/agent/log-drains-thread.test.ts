import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { expect, it, onTestFinished } from 'vitest';
import { noProgress } from '../../../src/features/log-drains/api.ts';
import { startThread } from '../../../src/features/log-drains/thread.ts';
import { packageRoot } from '../../../src/native/load.ts';
import { threadProgram } from '../../../src/native/thread-program.ts';
import { addedAt, logHost, numbered, sealedUrl } from '../../agent/log-drains/host.ts';

it('begins no further batch for a drain that is removed or changed', { timeout: 90_000 }, async () => {
  const host = logHost();
  host.print(numbered(5_001));
  let requests = 0;
  const server = createServer((request, reply) => {
    if (++requests === 1) server.emit('first');
    request.resume().on('end', () => setTimeout(() => reply.end(), 100));
  }).listen(0, '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  const { keyFile, sealed } = sealedUrl(host.folder, `http://127.0.0.1:${(server.address() as AddressInfo).port}`);
  const times = { addedAt, selectedAt: addedAt, at: addedAt };
  const drains = [{ name: 'loki', origin: '', sealed, apps: null, requests: true, by: '', ...times }];
  let progress = noProgress;
  const thread = startThread(
    threadProgram(pathToFileURL(join(packageRoot(), 'dist/log-drains-worker.cjs'))),
    { drains, folders: host.folders, positions: join(host.folder, 'positions'), keyFile, hostname: 'web1' },
    (report) => {
      if ('progress' in report) progress = report.progress;
    },
  );
  await once(server, 'first');
  await thread.stop('at-once');
  expect(requests).toBe(1);
  expect(progress.loss).toBeNull();
});
