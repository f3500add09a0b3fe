import { describe, expect, it, onTestFinished } from 'vitest';
import { missingPrograms, skipped } from '../../support/skipped.ts';
import { doorHosts } from './door-hosts.ts';

const obstacle = process.getuid?.() === 0 ? missingPrograms('ip', 'nsenter', 'unshare') : 'needs root';

describe.skipIf(skipped(obstacle === null, 'sleeping instances', obstacle ?? ''))('a sleeping instance', () => {
  it('answers the connection that has woken it, and falls asleep again', async () => {
    const net = await doorHosts();
    onTestFinished(() => net.remove());
    const host = await net.add();
    const doors = [{ port: 20_011, sandbox: 'app@shop', name: 'web', remote: {}, sleep: 'allowed' } as const];
    await host.client().putDoors({ version: 'v1', address: host.address, hosts: [], doors });
    await host.app('shop', { web: { door: { port: 20_011, 'sleep-after': 1 } } });
    const asleep = () => host.instance('shop/web', ({ phase, network }) => phase === 'asleep' && network?.sleep);
    await asleep();
    const held = net.background(host, 'hold', '10.82.0.1:20011');
    await held.prints('web');
    held.child.kill();
    expect(await asleep()).toMatchObject({ pid: null, restarts: 0, network: { woke: { cause: 'connection' } } });
  });
});
