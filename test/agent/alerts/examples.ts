import type { Alert } from '../../../src/agent/alerts/alert.ts';
import type { Notification } from '../../../src/agent/alerts/decide.ts';
import { linksOf } from '../../../src/agent/alerts/links.ts';
import type { Context } from '../../../src/agent/alerts/receivers/message.ts';
import type { Receiver } from '../../../src/agent/alerts/receivers/receiver.ts';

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
