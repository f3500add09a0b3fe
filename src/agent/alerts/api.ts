import type { AlertRule } from '../../cantal/alerts/rule.ts';
import type { Alert } from './alert.ts';
import type { Silence } from './silence.ts';

/** GET /v1/alerts. Alerts and silences are those of the cluster; rules and receivers those of the answering node. */
export interface AlertsAnswer {
  readonly now: number;
  readonly alerts: readonly (Alert & { readonly silencedUntil: number | null })[];
  readonly silences: readonly Silence[];
  readonly rules: readonly (AlertRule & { readonly matches: number; readonly error: string | null })[];
  readonly receivers: readonly {
    readonly kind: string;
    readonly file: string;
    /** Without the path, which may be a secret. */
    readonly origin: string;
    readonly error: string | null;
  }[];
}
