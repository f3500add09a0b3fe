import { expect, it, vi } from 'vitest';
import { moveVolumes } from '../../src/cli/cluster/nodes/drain-volumes.ts';
import { drainProgress } from '../../src/cli/install/reboot/drain-result.ts';

/** The job runs until the app has been read this often. Returns the output, and the runs at the request of the move. */
async function drain(looks: number, deadlineMs: number) {
  const volumes = [{ name: 'data', host: 'web1' }];
  const runs = [{ name: 'compact.4', host: 'web1', state: 'ready' }];
  const shop = { name: 'shop', processes: [{ name: 'web', volumes }], storage: volumes, runs };
  let [count, atMove] = [0, -1];
  const get = async () => {
    if (++count > looks) runs.length = 0;
    return { status: 200, value: { ...shop, apps: [shop] } };
  };
  const post = async () => {
    atMove = runs.length;
    return { status: 200, value: { revision: 1 } };
  };
  const print = vi.fn();
  await moveVolumes({ cluster: { get, post, user: 'ada' }, print } as never, 'web1', [shop] as never, deadlineMs);
  const ofReboot = print.mock.calls.map(([facts]) => drainProgress(JSON.stringify(facts)));
  return { atMove, ofReboot, lines: print.mock.calls.map(([, line]) => line) };
}

it('a drain moves a volume only after the running job of its app has ended', async () => {
  expect(await drain(2, 60_000)).toEqual({
    atMove: 0,
    ofReboot: ['shop/web waits for the end of compact.4'],
    lines: ['shop/web: its data waits for the end of compact.4'],
  });
});

it('a drain names the job that it stops after the deadline', async () => {
  const { atMove, lines, ofReboot } = await drain(Number.POSITIVE_INFINITY, 0);
  expect([atMove, lines.at(-1)]).toEqual([1, expect.stringContaining('a move stops compact.4')]);
  expect(ofReboot.at(-1)).toBe(lines.at(-1));
});
