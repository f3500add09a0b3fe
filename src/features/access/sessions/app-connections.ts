// Ends the open connections to apps with a login, such as WebSockets and streams, when their person loses access. nginx
// asks only at the start of a request, and a reload would end the connections of everybody.
import { rmSync } from 'node:fs';
import { errorText } from '../../../base/error-text.ts';
import { replaceFile } from '../../../base/replace-file.ts';
import { type Admission, admissionKey } from '../../../http/access/admissions.ts';
import type { SessionRules } from '../../../http/access/browser-sessions.ts';
import { maySee } from '../../../http/access/rights.ts';
import { isEnded } from '../../../http/access/session.ts';
import { expiryText, type KeptToken } from '../../../http/access/token.ts';
import { admissionsFile } from './stored.ts';

export interface ConnectionsOptions {
  /** nginx outlasts the agent, so the next agent must know its connections. Null: they are not stored. */
  readonly file: string | null;
  /** Resets the connections of `ended`, and returns those of `kept` that are still open. */
  sweep(ended: readonly string[], kept: readonly string[]): Promise<readonly string[]>;
}

export interface AppConnections {
  add(admissions: readonly Admission[]): void;
  /** Call it when tokens or sessions have changed. */
  check(): void;
  stop(): void;
}

interface Access {
  tokens(): readonly KeptToken[];
  rules(): SessionRules;
  nowMs(): number;
  warn(line: string): void;
}

/** Rights also end by time, and closed connections must be forgotten. */
const sweepMs = 10_000;

export function isStillAdmitted(
  { app, name, digest, sinceMs }: Admission,
  tokens: readonly KeptToken[],
  { endings }: SessionRules,
  nowMs: number,
): boolean {
  const token = tokens.find((each) => each.name === name && each.digest === digest);
  if (token === undefined || expiryText(token, nowMs) !== null || !maySee(token, app)) return false;
  return nowMs - sinceMs <= (token.sessionMs ?? Number.POSITIVE_INFINITY) && !isEnded(endings.get(name), sinceMs);
}

export function appConnections({ file, sweep }: ConnectionsOptions, access: Access): AppConnections {
  const open = new Map<string, Admission>();
  let timer: NodeJS.Timeout | undefined;
  let isStopped = false;
  let lastFailure = '';

  function fail(error: unknown): void {
    if (errorText(error) !== lastFailure) access.warn(`connections to apps with a login: ${errorText(error)}`);
    lastFailure = errorText(error);
  }

  function save(): void {
    if (file === null) return;
    try {
      const stored = admissionsFile.text({ admissions: [...open.values()] });
      if (open.size === 0) rmSync(file, { force: true });
      // A power cut ends the connections too.
      else replaceFile(file, stored, { mode: 0o600, durable: false });
    } catch (error) {
      fail(error);
    }
  }

  function endedAmong(admissions: readonly Admission[]): readonly string[] {
    if (admissions.length === 0) return [];
    const [tokens, rules, nowMs] = [access.tokens(), access.rules(), access.nowMs()];
    return admissions.flatMap((each) => (isStillAdmitted(each, tokens, rules, nowMs) ? [] : each.connection));
  }

  async function sweepAll(): Promise<void> {
    clearTimeout(timer);
    timer = undefined;
    const asked = [...open.values()];
    const ended = new Set(endedAmong(asked));
    const kept = new Set(asked.flatMap(({ connection }) => (ended.has(connection) ? [] : connection)));
    try {
      const left = new Set(await sweep([...ended], [...kept]));
      // An entry that has been replaced meanwhile may belong to a new connection.
      const closed = asked.filter((each) => !left.has(each.connection) && open.get(admissionKey(each)) === each);
      for (const each of closed) open.delete(admissionKey(each));
      if (closed.length > 0) save();
    } catch (error) {
      fail(error);
    }
    plan();
  }

  function plan(): void {
    if (open.size > 0 && !isStopped) timer ??= setTimeout(() => void sweepAll(), sweepMs).unref();
  }

  function check(admissions: readonly Admission[]): void {
    if (endedAmong(admissions).length > 0) void sweepAll();
    else plan();
  }

  const stored = file === null ? null : admissionsFile.read(file, access.warn);
  for (const each of stored?.admissions ?? []) open.set(admissionKey(each), each);

  return {
    add(admissions) {
      const before = open.size;
      for (const each of admissions) open.set(admissionKey(each), each);
      if (open.size > before) save();
      check(admissions);
    },
    check: () => check([...open.values()]),
    stop() {
      isStopped = true;
      clearTimeout(timer);
    },
  };
}
