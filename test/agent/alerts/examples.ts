import type { Alert } from '../../../src/agent/problems/alert.ts';
import type { Notification } from '../../../src/features/alerts/agent/decide.ts';
import type { Context } from '../../../src/features/alerts/agent/receivers/message.ts';
import type { Receiver } from '../../../src/features/alerts/agent/receivers/receiver.ts';
import { linksOf } from '../../../src/features/alerts/links.ts';

const nowMs = Date.UTC(2026, 11, 24, 3);

export const context: Context = { cluster: 'main', links: linksOf(null, '10.0.0.1:8379'), nowMs };

export function crash(part: Partial<Alert> = {}): Notification {
  return {
    status: 'firing',
    alert: {
      id: 'id',
      origin: null,
      kind: 'instance-failing',
      severity: 'error',
      host: null,
      app: 'shop',
      page: '/app?name=shop',
      message: 'shop/web keeps failing: exit code 1',
      advice: 'Read its log.',
      since: nowMs,
      labels: {},
      output: ['starting', 'the database refuses connections'],
      symptoms: ['on n1, n2'],
      ...part,
    },
  };
}

export function receiverOf(kind: Receiver['kind'], url: string, part: Partial<Receiver> = {}): Receiver {
  return { kind, url, file: 'f', tokenFile: null, minSeverity: 'warning', ...part };
}
