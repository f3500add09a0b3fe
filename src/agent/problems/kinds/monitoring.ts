import { type Causes, kind } from '../model/declaration.ts';

/** Allows for a restart of the receiver, during which its data waits. */
const receiverRestartMs = 15_000;

export const monitoringKinds = {
  'receiver-failing': kind({
    severity: 'warning',
    afterMs: receiverRestartMs,
    page: 'host',
    advice: 'Check the receiver and its file. What it has missed: GET /v1/sinks',
    manual: 'a receiver of metrics is not reachable, or refuses data',
  }),
};

/** By the name of a built-in rule. The rest is in src/cantal/alerts, because an operator can replace the rule. */
export const ruleCauses: ReadonlyMap<string, Causes> = new Map<string, Causes>([
  ['app-errors', { appFailureRank: 8, followsOutage: true, isPerRouter: true }],
  ['app-slow', { appFailureRank: 9, followsOutage: true, isPerRouter: true }],
  ['restart-loop', { followsCrashLoop: true }],
]);
