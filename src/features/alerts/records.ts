// The silences and the receivers of the cluster, which all hosts hold as shared records.
import * as v from 'valibot';
import { shortId } from '../../agent/problems/alert.ts';
import { rebootPhases, type Silence, type SilenceScope } from '../../agent/problems/silence.ts';
import type { RecordStore } from '../../agent/records/store.ts';
import { isTrue, orNull } from '../../base/lenient.ts';
import { anyObject, type Parsed } from '../../base/schema.ts';
import { severities } from '../../base/severity.ts';
import { presentSilence } from '../../formats/reboot-marks.ts';
import { type Changes, recordKind, sealedMaxBytes, singleRecord } from '../../formats/record-kind.ts';
import { storedKind } from './model/receiver-names.ts';

const silence = v.pipe(
  anyObject,
  v.transform((stored): unknown => presentSilence(stored)),
  v.object({
    kind: v.nullish(v.string(), null),
    host: v.nullish(v.string(), null),
    app: v.exactOptional(v.string()),
    until: v.number(),
    reason: v.optional(v.string(), ''),
    by: v.optional(v.string(), ''),
    reboot: orNull(v.picklist(rebootPhases)),
  }),
);

const silences = recordKind('silence', silence);
const appSilences = recordKind('app-silence', silence);

/** A silence for the same alerts replaces the former one, which limits the number of records. Null ends it. */
export function silenceChange({ kind, host, app }: SilenceScope, next: Silence | null): Changes {
  // The stored record always has the field, which tells it from those that need the migration.
  const value = next && { ...next, reboot: next.reboot ?? null };
  return app === undefined
    ? silences.change(shortId(kind, host), value)
    : appSilences.change(shortId(kind, host, app), value);
}

export function activeSilences(records: Pick<RecordStore, 'all'>, nowMs: number): readonly Silence[] {
  return [...silences.all(records).values(), ...appSilences.all(records).values()]
    .filter(({ until }) => until > nowMs)
    .map(({ reboot, ...rest }) => ({ ...rest, ...(reboot && { reboot }) }));
}

const receiver = v.object({
  /** A newer version may know further kinds. */
  kind: v.string(),
  origin: v.string(),
  /** The `Target`. */
  sealed: v.string(),
  minSeverity: v.fallback(v.picklist(severities), 'warning'),
  deployments: isTrue,
  output: v.fallback(v.boolean(), true),
  at: v.fallback(v.number(), 0),
  by: v.fallback(v.string(), ''),
});

export type ReceiverRecord = Parsed<typeof receiver>;

export const receiverRecords = recordKind(storedKind, receiver, sealedMaxBytes);

/** The address of the web UI in notifications. */
export const linkRecord = singleRecord('notify-link/base', v.string());
