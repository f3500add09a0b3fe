import type { AlertReceiver } from '../../../../cantal/alerts/config.ts';
import type { ReceiverKind } from '../../receivers/address.ts';

/** A receiver from a file of this host, or from the records of the cluster. For the latter, `file` is the key. */
export interface Receiver extends Omit<AlertReceiver, 'kind'> {
  readonly kind: ReceiverKind;
  /** Deployments from before this time are not announced. */
  readonly addedAt?: number;
  /** Root certificates of a mail server, in PEM format. */
  readonly roots?: string;
}

/** Whether people read its messages. Programs get lists of alerts instead. */
export function isForPeople({ kind }: Pick<Receiver, 'kind'>): boolean {
  return kind !== 'webhook' && kind !== 'alertmanager' && kind !== 'heartbeat';
}
