import { expect, it, vi } from 'vitest';
import { moveVolumes } from '../../../src/agent/drain/volumes.ts';
import { drainProgress } from '../../../src/cli/install/reboot/drain-result.ts';

/** Two apps with a volume on web1. Each look after the request of a move shows the next of these states. */
async function drain(steps: readonly object[], deadlineMs: number) {
  const volumes = [{ name: 'data', host: 'web1' }];
  const apps = ['shop', 'wiki'].map((name) => ({ name, processes: [{ name: 'web', volumes }], storage: volumes }));
  const [waits, moves] = [[] as number[], new Map<string, object[]>()];
  const get = async (path: string) => {
    const left = moves.get(path);
    const moving = left?.shift();
    const host = left && !moving ? 'web2' : 'web1';
    return {
      status: 200,
      value: { revision: 1, processes: [], storage: [{ name: 'data', host, moving: moving ?? null }] },
    };
  };
  const post = async (_: string, { button }: { button: { role: string; waitMs: number } }) => {
    waits.push(button.waitMs);
    moves.set(`/v1/apps/${button.role}`, [...steps]);
    return { status: 200, value: { revision: 1, moving: ['data'], host: 'web2' } };
  };
  const print = vi.fn();
  const context = { cluster: { get, post, user: 'ada' }, print, progress() {}, step() {}, saved: {} };
  await moveVolumes({ ...context, host: 'web1', deadlineMs } as never, apps as never);
  const ofShop = print.mock.calls.filter(([{ app }]) => app === 'shop').slice(1);
  return {
    waits,
    lines: ofShop.map(([, line]) => line),
    ofReboot: ofShop.map(([facts]) => drainProgress(JSON.stringify(facts))),
  };
}

const waiting = (bytes: number) => ({ phase: 'copy', bytes, awaited: ['compact.4'] });

it('a drain names the job for which a move waits, and the one that it stops, once each', async () => {
  const stopping = ['stop', 'promote'].map((phase) => ({ phase, bytes: 1, late: ['compact.4'] }));
  const { lines, ofReboot } = await drain([waiting(0), waiting(1), ...stopping], 60_000);
  expect(lines).toEqual([
    'shop/web: the move waits for the end of compact.4',
    'shop/web: the move stops compact.4 without waiting any longer',
  ]);
  expect(ofReboot).toEqual(lines);
});

it('the moves of a drain share one deadline for their jobs', async () => {
  const [first, second] = (await drain([waiting(0)], 60_000)).waits;
  expect(first).toBe(60_000);
  expect(second).toBeLessThan(59_900);
});
