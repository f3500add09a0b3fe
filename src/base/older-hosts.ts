// Hosts before version 0.5.0 send messages without codes. Only this module derives a code from our own words. Each
// function prefers the code, and its patterns are those of the released versions, so they never change.

import type { Cause, CauseCode, ObstacleCode, RefusalCode, Unplaced } from './codes.ts';

type Patterns<Code> = readonly (readonly [Code, RegExp])[];

const obstacles: Patterns<ObstacleCode> = [
  ['lost', /^(?:lost|its agent is down)$/],
  ['unreported', /^has not reported/],
  ['volume', /^the volume/],
  ['drained', /\bdrained\b/],
  ['memory', /B free/],
  ['cpu', /cores free/],
  ['image-pending', /^the image has not arrived/],
];

/** The hosts that cannot take an instance for one of these reasons. */
export function hostsWithObstacle(process: Unplaced, ...codes: readonly ObstacleCode[]): readonly string[] {
  return Object.entries(process.unplaced ?? {}).flatMap(([host, text]) => {
    const own = process.obstacles?.[host] ?? obstacles.flatMap(([code, pattern]) => (pattern.test(text) ? code : []));
    return own.some((code) => codes.includes(code)) ? host : [];
  });
}

const refusals: Patterns<RefusalCode> = [
  ['no-app', /^There is no app /],
  ['no-action', /^An app has no action /],
  ['site-answers', /^The site \S+ still answers/],
];

export function refusalCodeOf(error: string, code: RefusalCode | undefined): RefusalCode | undefined {
  return code ?? refusals.find(([, pattern]) => pattern.test(error))?.[0];
}

/** A group is the subject. */
const causes: Patterns<CauseCode> = [
  ['domain-refused', /answers (?:400|403|421) for ([^\s,]+), but r/],
  ['explained', /in stellwerk\.yaml/],
  ['not-started', /before its start/],
  ['out-of-memory', /at its memory limit|ran out of memory/],
  ['loopback-only', /listens only on (?:(?:127\.[\d.]+|\[::1\]):\d+, )+and/],
  ['wrong-port', /listens only on .*0\.0\.0\.0:\d/],
  ['no-port', /does not listen on any port/],
  ['not-http', /GET \S+ (?:fails with (?:HPE_|ECONNRESET)|does not answer in HTTP)/],
  ['check-timeout', /GET (\S+) does not answer within/],
  ['bad-request', /GET \S+ answers 400\b.*, but check.status/],
  ['wrong-status', /GET \S+ answers \d+.*, but check.status/],
  ['server-error', /GET \S+ answers 5/],
  ['image-check', /the HEALTHCHECK of the image/],
  ['command-timeout', /its check: the command did not end/],
  ['exited', /times with code 0$/],
  ['overdue', /has not ended within [\d.]+ s/],
  ['crashed', /^has ended/],
  ['stopped', /^was stopped/],
  ['start-unknown', /may not have started/],
];

export function causeIn({
  text,
  cause,
}: {
  readonly text: string | null;
  readonly cause?: Cause | undefined;
}): Cause | undefined {
  if (cause !== undefined || text === null) return cause;
  const found = causes.find(([, pattern]) => pattern.test(text));
  return found && { code: found[0], subject: found[1].exec(text)?.[1] };
}

/** The scheduler gets this as a generated constant. */
export const unmountedPrefix = 'the pool of the volumes is not mounted';

export function isUnmounted(volume: { readonly obstacle?: string; readonly unmounted?: true } | undefined): boolean {
  return volume?.obstacle !== undefined && (volume.unmounted ?? volume.obstacle.startsWith(unmountedPrefix));
}

export function isConvertible(live: { readonly obstacle: string | null; readonly isConvertible?: true }): boolean {
  return live.isConvertible ?? live.obstacle?.includes('convert') === true;
}

/** The operator has chosen this with --acme off, so commands say it only once. */
export function isAcmeOff({
  problem,
  code,
}: {
  readonly problem: string | null;
  readonly code?: string | undefined;
}): boolean {
  return code === 'acme-off' || problem?.startsWith('no certificate authority is configured') === true;
}

/** Whether another key could avoid this refusal of an image. */
export function isKeyRefused({ error, code }: { readonly error: string; readonly code?: string | undefined }): boolean {
  return code === 'key' || /may not upload to|accepts only the key of/.test(error);
}

/** Whether a status 404 means the path itself, and not a thing that its route lacks. */
export function isUnknownPath(error: string, code: unknown): boolean {
  return code === 'no-route' || error.startsWith('nothing at ');
}

/** Whether an active run is out of reach, or waits for its volume. */
export function isHindered(run: { readonly text: string; readonly isHindered?: true }): boolean {
  return run.isHindered ?? /^(?:is out of reach|waits for its volume)$/.test(run.text);
}

export function warnsOfEndedConnection(
  plan: { readonly warnings: readonly string[]; readonly ended?: readonly string[] },
  app: string,
  target: string,
): boolean {
  return (
    plan.ended?.includes(target) ?? plan.warnings.some((text) => text.endsWith(`connections allow ${app} ${target}`))
  );
}

// The released formats of the following texts have no field for a code, so all versions must keep these words.

/** For the errors of recordings and of a host's status. */
export function exceededLimit(error: string | null): 'time' | 'memory' | undefined {
  return /\b(time|memory) limit of \d+ \w+ exceeded/.exec(error ?? '')?.[1] as 'time' | 'memory' | undefined;
}

/** For the stored end of a container. */
export function lacksMemoryController(failure: string | undefined): boolean {
  return failure?.includes('controller memory') === true;
}

/** For the message of an alert or a problem. */
export function appOfImageProblem(message: string): string | undefined {
  return /^The image \/(?:apps|releases)\/([^/]+)\//.exec(message)?.[1];
}

/** `commandOutcome` of apps/host/check-series.ts appends the output of a check, and other texts quote its problem. */
const quotedOutput = /((?:the command|the HEALTHCHECK of the image) (?:ended \w+ \w+ \w+|did not end .*?\))): .*/s;

export function withoutCheckOutput(text: string): string {
  return text.includes(': ') ? text.replace(quotedOutput, '$1') : text;
}

/** The `failure` of a Job that has started, and whose end is unknown. A stored end keeps only this message. */
export const interruptedText = 'interrupted before its result was recorded, for example by a restart of the host';

/** The reason of the state `removed` on a node of a large cluster that does not need the image of an app. */
export const keptElsewhere = 'other hosts keep it';

/** In the standard error of an SSH session. */
export const silentAgentText = 'the agent does not answer';

/** Ends the note of a release that an agent has signed for a person. */
export const browserMark = ' (web UI)';

/** The reason of the drains and silences of a reboot. The cluster keeps them, so a later command finds an unfinished host. */
export const rebootReason = 'hosts reboot';
const rebootingPrefix = `${rebootReason}, leaving boot `;

/** The reason of the drain from the moment at which only the reboot is left. */
export function rebootingReason(boot: string): string {
  return rebootingPrefix + boot;
}

type RebootMark =
  | { readonly code: 'none' | 'foreign' | 'draining' }
  | { readonly code: 'rebooting'; readonly boot: string };

/** For the reason of a drain. */
export function rebootMarkOf(reason: string | undefined): RebootMark {
  if (reason === undefined) return { code: 'none' };
  if (reason.startsWith(rebootingPrefix)) return { code: 'rebooting', boot: reason.slice(rebootingPrefix.length) };
  return { code: reason === rebootReason ? 'draining' : 'foreign' };
}

/** For the output of `setup` on a host: whether a line is only for a user who sets up each host by hand. */
export function isLocalAdvice(line: string): boolean {
  return /^(?: {2}next host | {2}who may deploy |The cluster has \d+ hosts: |With two hosts, losing either one )/.test(
    line,
  );
}

/**
 * For a line of the comparison of two releases. Version 0.3.0 names the ids of images, the container configs of other stages,
 * and the fields that it does not know.
 */
export function withoutInternals(line: string): readonly string[] {
  const [, title = '', text = ''] = /^((?:image|settings)(?: of [^:]*)?): (.*)$/s.exec(line) ?? [];
  if (title === '') return [line];
  const items = text
    .split(', ')
    .filter((item) => !/^(?:\w{8} → \w{8}$|\/\.stellwerk\/|origins$|variables$)/.test(item));
  return items.length === 0 ? [] : [`${title}: ${items.join(', ')}`];
}

/** For a line of the comparison of two releases. A limited token cannot compare the sealed values itself. */
export function isAboutSecrets(line: string): boolean {
  return line.startsWith('secrets:');
}
