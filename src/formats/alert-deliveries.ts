// The notifications that receivers have accepted.
import { redactCredentials } from '../base/credentials.ts';
import { isObject } from '../base/json.ts';

/** Version 0.2.0 has left credentials in the messages of alerts, and the notification of their end would repeat them. */
export function presentDelivery(stored: unknown): unknown {
  if (!isObject(stored) || !isObject(stored.alert) || typeof stored.alert.message !== 'string') return stored;
  return { ...stored, alert: { ...stored.alert, message: redactCredentials(stored.alert.message) } };
}
