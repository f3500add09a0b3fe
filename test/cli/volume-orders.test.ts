import { describe, expect, it, vi } from 'vitest';
import { followOrder } from '../../src/apps/deployment/cluster/orders.ts';
import type { OrderedHost } from '../../src/apps/model/volume-orders.ts';
import type { Cluster } from '../../src/client/cluster.ts';
import { PartlyDone } from '../../src/client/exits.ts';

function follow(view: object, warn = (_text: string) => {}) {
  const cluster = { get: async () => ({ status: 200, value: view }) } as unknown as Cluster;
  return followOrder(cluster, 'shop', { revision: 5, order: 'token' }, 0, warn);
}

const withHost = (host: OrderedHost) => ({ ordered: { revision: 5, orders: [{ token: 'token', hosts: { host } }] } });

describe('a command that follows an order', () => {
  it('warns about a silent host, and does not wait for it', async () => {
    const warn = vi.fn();
    expect(await follow(withHost({ name: 'web2', silent: true }), warn)).toEqual([]);
    expect(warn).toHaveBeenCalledWith(expect.stringContaining('web2 or its keeper does not answer'));
  });

  it('returns the refusal of a keeper', async () => {
    expect(await follow(withHost({ name: 'web2', failure: 'it is full' }))).toEqual(['web2: it is full']);
  });

  it.each([
    ['a host is still at work', withHost({ name: 'web2', failure: 'it is in use', busy: true })],
    ['its agent does not know the action', { ordered: { revision: 4, orders: [] } }],
  ])('is done in part if %s at the deadline', async (_, view) => {
    await expect(follow(view)).rejects.toThrow(PartlyDone);
  });
});
