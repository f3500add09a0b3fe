// What follows from the agreement with another site.
import { createHmac } from 'node:crypto';
import type { PartnerLimits } from '../../../apps/model/standby-view.ts';

/** Each direction has its own key, so a connection that is led back to its site opens nothing. */
export function directedKey(hex: string, from: string, to: string): Buffer {
  return createHmac('sha256', Buffer.from(hex, 'hex')).update(`stellwerk standby 1 ${from} ${to}`).digest();
}

export function acceptsApp({ apps }: PartnerLimits, app: string): boolean {
  return apps === undefined || apps.includes(app);
}
