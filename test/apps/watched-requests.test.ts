import { describe, expect, it } from 'vitest';
import { WatchedRequests } from '../../src/apps/host/watched-requests.ts';
import type { AppsState } from '../../src/apps/model/state.ts';

const watching = (entered: number, since = entered) =>
  ({
    apps: { shop: { name: 'shop', updates: [{ phase: 'watch', entered, since, steps: [] }], processes: { web: {} } } },
  }) as unknown as AppsState;

/** One request per second. Until the time 104 000, the router answers itself with 503. */
const router = {
  requests: (_app: string, _process: string, fromMs: number, toMs: number) => ({
    requests: (toMs - fromMs) / 1000,
    errors: fromMs < 100_000 ? 0 : Math.max(0, 104_000 - fromMs) / 1000,
    timeouts: 0,
    accepted: 0,
    refused: 0,
  }),
};

describe('the requests of a watch', () => {
  it('begin when the doors of this host lead to the new instance', () => {
    const watched = new WatchedRequests();
    expect(watched.count(watching(100_000), router, false, 103_000)).toEqual({});
    watched.count(watching(100_000), router, true, 104_000);
    expect(watched.count(watching(100_000), router, false, 110_000)).toMatchObject({
      'shop/web': { since: 100_000, requests: 6, errors: 0 },
    });
  });

  it('are compared with the time before the update, and not with its own gap', () => {
    const down = {
      requests: (app: string, process: string, _fromMs: number, toMs: number) => ({
        ...router.requests(app, process, 0, toMs),
        errors: Math.max(0, toMs - 90_000) / 1000,
      }),
    };
    expect(new WatchedRequests().count(watching(100_000, 90_000), down, true, 100_000)).toMatchObject({
      'shop/web': { errors_before: 0 },
    });
  });

  it('are compared with that time also if the router has forgotten it during prepare', () => {
    const watched = new WatchedRequests();
    const preparing = watching(100_000);
    Object.assign(preparing.apps.shop!.updates[0]!, { phase: 'prepare' });
    watched.count(preparing, router, true, 100_000);
    const forgetful = { requests: () => router.requests('shop', 'web', 0, 0) };
    expect(watched.count(watching(900_000, 100_000), forgetful, true, 900_000)).toMatchObject({
      'shop/web': { requests_before: 298 },
    });
  });

  it('begin again with the next watch', () => {
    const watched = new WatchedRequests();
    watched.count(watching(100_000), router, true, 104_000);
    watched.count(watching(200_000), router, true, 201_000);
    expect(watched.count(watching(200_000), router, true, 203_000)).toMatchObject({ 'shop/web': { requests: 2 } });
  });
});
