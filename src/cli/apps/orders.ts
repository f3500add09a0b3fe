// Follows and describes the orders of certificates.

import type { Command } from 'commander';
import { timeText } from '../../base/time-text.ts';
import type { AgentClient } from '../../client/agent.ts';
import { call } from '../../client/call.ts';
import { clockOf } from '../../client/clock.ts';
import { poll } from '../../client/poll.ts';
import type { AcmeView, OrderView } from '../../features/certificates/acme-api.ts';
import { progressLine } from '../../terminal/progress-line.ts';
import { duration } from '../remote/duration-option.ts';
import { certificateText } from './status-text.ts';

/** The agent tells the other hosts, and may ask the authority, before it answers. */
export const changeMs = 60_000;

export function withOrderDeadline(command: Command): Command {
  return command.option(
    '--deadline <duration>',
    'how long to wait for an order (default: "10 min")',
    duration,
    600_000,
  );
}

export async function acmeView(cluster: AgentClient): Promise<AcmeView> {
  return call(cluster, 'GET /v1/acme');
}

/** Returns the chosen orders when each has a result, or cannot have one within the time. */
export function awaitOrders(
  cluster: AgentClient,
  withinMs: number,
  isChosen: (order: OrderView) => boolean,
): Promise<readonly OrderView[]> {
  const progress = progressLine(process.stderr);
  const endMs = clockOf(cluster).wallMs() + withinMs;
  const look = async () => (await acmeView(cluster)).certificates.filter(isChosen);
  return poll(clockOf(cluster), withinMs, look, (orders) => {
    const awaited = orders.filter(({ isOrdering, heldUntil }) => isOrdering && (heldUntil ?? 0) < endMs);
    progress.show(`ordering ${awaited.map(({ domain }) => domain).join(', ')}`);
    return awaited.length === 0;
  }).finally(progress.clear);
}

export function orderText(order: OrderView): string {
  const { isOrdering, heldUntil, renewAt, problem } = order;
  const notes = [
    isOrdering && 'an order is pending',
    heldUntil !== null && (isOrdering || problem !== null) && `no order before ${timeText(heldUntil)}`,
    renewAt !== null && problem === null && `renewal at ${timeText(renewAt)}`,
  ];
  return [certificateText({ ...order, source: 'acme' }), ...notes.filter(Boolean)].join('; ');
}
