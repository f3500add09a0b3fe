import { advice, stellwerk } from '../../../base/advice.ts';
import { type Causes, kind } from '../model/declaration.ts';

/** Allows for a restart of the receiver, during which data and notifications wait. */
const receiverRestartMs = 15_000;

export const monitoringKinds = {
  'receiver-failing': kind({
    severity: 'warning',
    afterMs: receiverRestartMs,
    page: 'host',
    advice: 'Check the receiver and its file. What it has missed: GET /v1/sinks',
    manual: 'a receiver of metrics is not reachable, or refuses data',
  }),
  'log-drain-failing': kind({
    severity: 'warning',
    afterMs: 60_000,
    page: 'host',
    advice: advice`The agent tries again by itself, and the lines wait in their files. Their number: ${stellwerk('log-drains', 'list')}`,
    manual: 'a host cannot send to a [log drain](log-drains.md), read a log for it, or store its position',
  }),
  'log-lines-lost': kind({
    severity: 'warning',
    page: 'host',
    advice: advice`Check whether the receiver accepts the lines and keeps up: ${stellwerk('log-drains', 'list')}. This problem ends an hour after the last loss.`,
    manual: 'lines for a [log drain](log-drains.md#losses) were deleted or refused in the last hour',
  }),
  'alert-config-error': kind<{ readonly of: 'file' | 'expression' }>({
    severity: 'error',
    page: 'alerts',
    advice: ({ of }) => `Correct ${of === 'file' ? 'the file' : 'its expression'}, then reload the agent (SIGHUP).`,
    manual: 'a file of [alerts](alerts.md) has a mistake, or a rule cannot be evaluated',
  }),
  'alert-receiver-failing': kind<{ readonly storedName: string | null }>({
    severity: 'error',
    afterMs: receiverRestartMs,
    page: 'alerts',
    advice: ({ storedName }) =>
      storedName === null
        ? 'Check the receiver and its file. The agent tries again by itself.'
        : advice`Check the receiver: ${stellwerk('receivers', 'test', storedName)}. The agent tries again by itself.`,
    manual: 'a receiver does not accept alerts',
  }),
};

/** By the name of a built-in rule. The rest is in src/cantal/alerts, because an operator can replace the rule. */
export const ruleCauses: ReadonlyMap<string, Causes> = new Map<string, Causes>([
  ['app-errors', { appFailureRank: 8, followsOutage: true, isPerRouter: true }],
  ['app-slow', { appFailureRank: 9, followsOutage: true, isPerRouter: true }],
  ['restart-loop', { followsCrashLoop: true }],
]);
