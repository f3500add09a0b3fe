import { afterAll, vi } from 'vitest';
import type { HttpOptions } from '../../../../src/http/server.ts';
import { bundleThread } from '../../../agent/http-threads/bundle.ts';

// Runs the tests of the server again with the server on its own thread.
const worker = vi.hoisted(() => ({ url: undefined as URL | undefined }));
vi.mock('../../../../src/http/server.ts', async () => {
  const { startFront } = await import('../../../../src/agent/http-threads/front.ts');
  return { startHttp: (options: HttpOptions) => startFront({ limits, ...options, workerUrl: worker.url as URL }) };
});

/** Limits that only the server has; its own tests check them. */
const limits = vi.hoisted(() => ({ requests: 500, streams: 500, connections: 1000 }));
const bundle = await bundleThread('src/agent/http-threads/worker.ts');
worker.url = bundle.url;
afterAll(bundle.remove);

await import('../../http/server.test.ts');
await import('../../../http/formats.test.ts');
await import('../../../http/static-files.test.ts');
