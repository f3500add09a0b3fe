// The copies that a drained host has for another site. The next host gets them over the link, which can take long.

import { allApps } from '../../apps/deployment/cluster/requests.ts';
import type { AppView } from '../../apps/model/api.ts';
import { call } from '../../client/call.ts';
import { clockOf } from '../../client/clock.ts';
import { poll } from '../../client/poll.ts';
import type { Drain } from './context.ts';
import { copiesOn, type OpenCopy, openCopies } from './model/copies.ts';

/** The scheduler has chosen another host by then, if there is one. */
const choiceMs = 5_000;
/** An election in either site takes less. */
const electionMs = 20_000;

/** Returns a sentence for each copy that no other host has got in time. */
export async function awaitStandbys(
  { cluster, print, step, host, deadlineMs }: Drain,
  before: readonly AppView[],
): Promise<readonly string[]> {
  if (!before.some(({ standby }) => standby?.role === 'standby')) return [];
  await step('Waiting until another host has the copies of the standby');
  const listed = await call(cluster, 'GET /v1/volumes').catch(() => null);
  if (listed === null) return [`The copies on ${host} are unknown. Repeat the command.`];
  const stored = copiesOn(host, before, listed);
  const clock = clockOf(cluster);
  let [isWaiting, giveUpMs] = [false, clock.nowMs() + choiceMs];
  const isOver = (open: readonly OpenCopy[]): boolean => {
    if (!open.some(({ isAwaited }) => isAwaited)) return open.length === 0 || clock.nowMs() >= giveUpMs;
    if (!isWaiting) print({ host, standbys: open.length }, 'Waiting until another host has the copies of the standby.');
    [isWaiting, giveUpMs] = [true, clock.nowMs() + electionMs];
    return false;
  };
  const look = async () => openCopies(host, stored, await allApps(cluster));
  return (await poll(clockOf(cluster), Math.max(deadlineMs, choiceMs), look, isOver)).map(({ text }) => text);
}
