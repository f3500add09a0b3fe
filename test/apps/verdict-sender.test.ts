import { expect, it, vi } from 'vitest';
import { VerdictSender } from '../../src/apps/host/verdict-sender.ts';

const ready = { 'app@shop/web.0': { pid: 7, ok: true } };

it('leaves out equal verdicts only for half a second', async () => {
  const [sender, put] = [new VerdictSender(), vi.fn(async () => {})];
  for (const nowMs of [0, 200, 499]) await sender.send(put, ready, 1, nowMs);
  expect(put).toHaveBeenCalledTimes(1);
  await sender.send(put, ready, 1, 500);
  expect(put).toHaveBeenCalledTimes(2);
});

it('sends other verdicts at once, and equal ones to a new tree', async () => {
  const [sender, put] = [new VerdictSender(), vi.fn(async () => {})];
  await sender.send(put, ready, 1, 0);
  await sender.send(put, {}, 1, 1);
  await sender.send(put, {}, 2, 2);
  expect(put.mock.calls).toEqual([[ready], [{}], [{}]]);
});

it('does not know what the tree has after a failure', async () => {
  const [sender, put] = [new VerdictSender(), vi.fn(async () => {})];
  await sender.send(put, ready, 1, 0);
  await expect(sender.send(() => Promise.reject(new Error('no answer')), {}, 1, 1)).rejects.toThrow('no answer');
  await sender.send(put, ready, 1, 2);
  expect(put).toHaveBeenCalledTimes(2);
});
