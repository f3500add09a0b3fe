import { existsSync } from 'node:fs';
import { describe, expect, test, vi } from 'vitest';
import { ask } from './ask.ts';

const binary = `prebuilds/linux-${process.arch}/uws_${process.versions.modules}.node`;

/** Loads the module again, because the choice is made only once per process. */
async function freshly(wanted: string | undefined) {
  vi.resetModules();
  vi.stubEnv('STELLWERK_HTTP_BACKEND', wanted);
  const { backendStatus } = await import('../../src/http/backends/choose.ts');
  const { startHttp } = await import('../../src/http/server.ts');
  return { backendStatus, startHttp };
}

describe('the HTTP backend', () => {
  test('is uWebSockets.js if there is a binary for this Node, else node:http, which is reported once', async () => {
    const { backendStatus, startHttp } = await freshly(undefined);
    const reports: string[] = [];
    const start = () =>
      startHttp({ host: '127.0.0.1', port: 0, routes: [], report: (what, why) => reports.push(`${what}: ${why}`) });
    const servers = [await start(), await start()];
    for (const { port } of servers) expect((await ask({ port, path: '/v1' })).status).toBe(200);
    await Promise.all(servers.map((server) => server.stop()));
    if (existsSync(binary)) {
      expect(backendStatus()).toEqual({ backend: 'uWebSockets.js', fallback_reason: null });
      expect(reports).toEqual([]);
    } else {
      expect(backendStatus()).toEqual({
        backend: 'node:http',
        fallback_reason: expect.stringMatching(/binary|missing/),
      });
      expect(reports).toEqual([expect.stringContaining(String(backendStatus().fallback_reason))]);
    }
  });

  test('is node:http on request', async () => {
    const { backendStatus } = await freshly('node');
    expect(backendStatus()).toEqual({ backend: 'node:http', fallback_reason: null });
  });
});
