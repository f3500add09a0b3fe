// What the logins on this host have shown about the provider. Nothing else asks it.

export interface Outage {
  readonly issuer: string;
  /** `metadata` begins each login, and `claims` ends it. They can be at different servers. */
  readonly step: 'metadata' | 'claims';
  readonly reason: string;
  /** Of the latest failure. */
  readonly atMs: number;
}

export interface OutageWatch {
  /** A `reason` of null: the provider has answered. */
  note(issuer: string, step: Outage['step'], reason: string | null): void;
  current(): Outage | null;
}

/** Without further logins, nobody knows whether an outage lasts. */
const shownMs = 3_600_000;

export function outageWatch(provider: () => { readonly issuer: string } | null, nowMs: () => number): OutageWatch {
  let last: Outage | null = null;
  return {
    note(issuer, step, reason) {
      if (reason !== null) last = { issuer, step, reason, atMs: nowMs() };
      else if (last?.step === step) last = null;
    },
    current: () => (last !== null && nowMs() - last.atMs < shownMs && last.issuer === provider()?.issuer ? last : null),
  };
}
