import type { Alert } from '../../agent/problems/alert.ts';
import type { Silence } from '../../agent/problems/silence.ts';
import type { Severity } from '../../base/severity.ts';
import type { AlertRule } from '../../cantal/alerts/rule.ts';
import type { Links } from './links.ts';

/** GET /v1/alerts. Alerts and silences are those of the cluster; rules and receiver files those of the answering node. */
export interface AlertsAnswer {
  readonly now: number;
  readonly alerts: readonly (Alert & { readonly silencedUntil: number | null })[];
  readonly silences: readonly Silence[];
  /** The reader sees only some apps, and gets no rules and receivers. */
  readonly isPartial?: true;
  readonly rules: readonly (AlertRule & { readonly matches: number; readonly error: string | null })[];
  readonly receivers: readonly {
    readonly kind: string;
    /** For a receiver of the cluster: `notify/NAME`. */
    readonly file: string;
    /** Without the path, which may be a secret. */
    readonly origin: string;
    readonly error: string | null;
  }[];
}

/** GET /v1/notify */
export interface NotifyAnswer {
  /** Seals the URL of a new receiver. Null: this host has no key for secrets. */
  readonly publicKey: string | null;
  readonly link: Links;
  readonly receivers: readonly StoredReceiver[];
}

export interface StoredReceiver {
  readonly name: string;
  readonly kind: string;
  /** Scheme, host and port. The rest of the URL is a secret. */
  readonly origin: string;
  readonly minSeverity: Severity;
  readonly deployments: boolean;
  /** Whether messages include the last output of a failing program. */
  readonly output: boolean;
  /** When it was added, and by whom. */
  readonly at: number;
  readonly by: string;
  /** Why its last message was not delivered. */
  readonly error: string | null;
}

export interface AddedReceiver extends Pick<StoredReceiver, 'name' | 'kind' | 'origin'> {
  readonly replaced: boolean;
}

export interface TestResult {
  /** Or the path of its file. */
  readonly name: string;
  readonly error: string | null;
}
