// Faults that end by themselves.
import { setTimeout as sleep } from 'node:timers/promises';
import type { AppHost } from '../../support/cluster/app-host.ts';
import type { FaultKind } from './draw.ts';
import type { Operator } from './operator.ts';

export async function injectFault(operator: Operator, kind: FaultKind, host: AppHost, lastsMs: number): Promise<void> {
  switch (kind) {
    case 'kill agent':
    case 'kill tree': {
      const daemon = kind === 'kill agent' ? 'agent' : 'tree';
      await host.kill(daemon);
      await sleep(lastsMs);
      return host.start(daemon);
    }
    case 'power cut':
      return whileOff(operator, host, () => sleep(lastsMs));
    case 'partition':
      operator.isolated.add(host);
      operator.cluster.network.connect(host.number, false);
      await sleep(lastsMs);
      operator.cluster.network.connect(host.number, true);
      operator.isolated.delete(host);
      return;
    default:
      return kind satisfies never;
  }
}

/** Cuts the power of the host, does the work, and switches the host on again. */
export async function whileOff(operator: Operator, host: AppHost, work: () => unknown): Promise<void> {
  operator.switchedOff.add(host);
  await host.switchOff();
  await work();
  await host.switchOn();
  operator.switchedOff.delete(host);
}
