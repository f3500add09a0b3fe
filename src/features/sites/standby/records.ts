import * as v from 'valibot';
import type { CredentialsKind } from '../../../apps/model/credentials.ts';
import type { Parsed } from '../../../base/schema.ts';
import { recordKind } from '../../../formats/record-kind.ts';

export const standbyCredentials: CredentialsKind = { namespace: 'stellwerk.standby', what: 'the key of the pair' };

/** The fields of `PartnerLimits`. */
export const partnerLimits = {
  apps: v.exactOptional(v.array(v.string())),
  spaceBytes: v.exactOptional(v.number()),
  mbit: v.exactOptional(v.number()),
};

const partner = v.object({
  ...partnerLimits,
  /** The key of the pair in hex, as credentials. */
  sealed: v.string(),
});

export type Partner = Parsed<typeof partner>;

/** The sites with which an administrator has agreed to exchange apps, by their names. */
export const partnerRecords = recordKind('standby-site', partner);
