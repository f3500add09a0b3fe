// Delivers notifications to a receiver of any kind.
import { setTimeout as sleep } from 'node:timers/promises';
import { backoffMs } from '../../../../base/backoff.ts';
import { redactCredentials } from '../../../../base/credentials.ts';
import { version } from '../../../../base/version.ts';
import { post } from '../../../../cantal/sinks/push/post.ts';
import type { Notification } from '../decide.ts';
import { requestOf } from '../payload.ts';
import { chatRequests } from './chats.ts';
import { sendMail } from './mail.ts';
import { type Context, messageOf } from './message.ts';
import { isForPeople, type Receiver } from './receiver.ts';

export interface Outcome {
  readonly isSent: boolean;
  /** Null: all is well. A mail can be sent although the server refuses some recipients. */
  readonly error: string | null;
  /** The pause that the receiver asks for. */
  readonly afterMs?: number;
}

/** Each failure is tried again. */
const protocol = { headers: { 'content-type': 'application/json' }, retries: () => true };
/** A shorter part of a path, such as "api", is no secret. */
const minSecretLength = 8;

/** Makes one request. A heartbeat ignores the notifications. Never rejects. */
export async function sendOnce(
  receiver: Receiver,
  given: readonly Notification[],
  context: Context,
  stopped: AbortSignal,
): Promise<Outcome> {
  const { kind } = receiver;
  const all =
    receiver.output === false ? given.map((each) => ({ ...each, alert: { ...each.alert, output: [] } })) : given;
  if (kind === 'smtp') return sendMail(receiver, messageOf(all, context));
  const { url, body } =
    kind === 'heartbeat'
      ? { url: receiver.url, body: null }
      : kind === 'webhook' || kind === 'alertmanager'
        ? requestOf({ kind, url: receiver.url }, all, context)
        : chatRequests[kind](receiver.url, messageOf(all, context));
  const target = { ...receiver, url, hasSecretPath: kind !== 'alertmanager', protocol, userAgent: `cantal/${version}` };
  const outcome = await post(target, body === null ? null : Buffer.from(JSON.stringify(body)), stopped);
  if (outcome.kind === 'taken') return { isSent: true, error: null };
  const afterMs = (outcome.kind === 'later' && outcome.afterMs) || 0;
  return { isSent: false, error: redactCredentials(outcome.reason, secretsOf(receiver)), afterMs };
}

/** An answer may quote a token without the rest of the URL. */
function secretsOf({ kind, url }: Receiver): readonly string[] {
  const { pathname, searchParams } = new URL(url);
  const segments = pathname.split('/').filter(Boolean);
  const parts = [...segments, ...segments.flatMap((each) => each.split(':')), ...searchParams.values()];
  return parts.filter((each) => each.length >= minSecretLength || (kind === 'ntfy' && each === segments.at(-1)));
}

/** Slack and Google Chat take one message per second. */
const betweenMessagesMs = 1_100;
/** Services block clients that keep repeating a wrong token or password. */
const afterFailures = { firstMs: 5_000, maxMs: 120_000 } as const;
const longestPauseMs = 600_000;

/**
 * Returns a function that sends no faster than a service for people allows. During the pause after a failure, it returns
 * that error again.
 */
export function pacedSender(
  send: (receiver: Receiver, notifications: readonly Notification[]) => Promise<Outcome>,
  steadyMs: () => number,
  pause: (ms: number) => Promise<unknown> = sleep,
): (receiver: Receiver, notifications: readonly Notification[]) => Promise<string | null> {
  // A changed receiver is a new object, and starts without a pause.
  const last = new WeakMap<
    Receiver,
    { readonly untilMs: number; readonly failures: number; readonly error: string | null }
  >();
  return async (receiver, notifications) => {
    const { untilMs = 0, failures = 0, error: before = null } = last.get(receiver) ?? {};
    if (isForPeople(receiver) && steadyMs() < untilMs) {
      if (before !== null) return before;
      await pause(untilMs - steadyMs());
    }
    const { isSent, error, afterMs = 0 } = await send(receiver, notifications);
    const pauseMs = Math.max(backoffMs(afterFailures, failures + 1), Math.min(afterMs, longestPauseMs));
    last.set(
      receiver,
      isSent
        ? { untilMs: steadyMs() + betweenMessagesMs, failures: 0, error: null }
        : { untilMs: steadyMs() + pauseMs, failures: failures + 1, error },
    );
    return isSent ? null : error;
  };
}
