// Collects which connections of the router have been admitted to an app with a login, and for whom.
import type { AppVisit } from './app-visit.ts';
import { readSession } from './session.ts';
import type { KeptToken } from './token.ts';

/** It has no secret, so it can be stored. */
export interface Admission extends Pick<AppVisit, 'connection' | 'app'>, Pick<KeptToken, 'name' | 'digest'> {
  /** The start of the session. */
  readonly sinceMs: number;
}

/** The control loop gets one message in this time, however many requests there are. */
const batchMs = 500;

export function admissionKey({ connection, app, name, sinceMs }: Admission): string {
  return [connection, app, name, sinceMs].join(' ');
}

export interface AdmissionBatches {
  note(visit: AppVisit, token: KeptToken): void;
  flush(): void;
}

export function admissionBatches(pass: (admissions: readonly Admission[]) => void): AdmissionBatches {
  const waiting = new Map<string, Admission>();
  function flush(): void {
    if (waiting.size > 0) pass([...waiting.values()]);
    waiting.clear();
  }
  return {
    note({ connection, app, session }, { name, digest }) {
      if (!/^\d{1,5} [\da-f.:]{2,45} \d{1,5}$/.test(connection)) return;
      if (waiting.size === 0) setTimeout(flush, batchMs).unref();
      const admission = { connection, app, name, digest, sinceMs: readSession(session)?.sinceMs ?? 0 };
      waiting.set(admissionKey(admission), admission);
    },
    flush,
  };
}
