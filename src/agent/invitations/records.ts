import * as v from 'valibot';
import { validItems } from '../../base/lenient.ts';
import type { Parsed } from '../../base/schema.ts';
import { recordKind } from '../../formats/record-kind.ts';

/** The ids of all hosts must fit into one shared record. */
export const maxHosts = 100;

export const invitationSchema = v.object({
  /** Milliseconds since the epoch. */
  expires: v.number(),
  /** Number of hosts that may join with it. */
  uses: v.number(),
  /** Machine ids of the hosts that have joined. */
  hosts: validItems(v.string()),
});

export type InvitationRecord = Parsed<typeof invitationSchema>;

export const invitationRecords = recordKind('invitation', invitationSchema);
