// The lines of logs as a receiver gets them.

import { parseLine, parseRequest } from '../../../agent/logs/line.ts';
import { parseInstance, sandboxOf } from '../../../apps/model/names.ts';
import type { Selection } from '../api.ts';

/** The files NAME.log, NAME.log.1 and so on. */
export interface Log {
  readonly app: string;
  /** Such as `web-r7-2.0`. Null: the router's log of the app. */
  readonly container: string | null;
}

export interface Source {
  readonly app: string;
  readonly log: 'output' | 'request';
  /** Null: the router has answered the request itself. */
  readonly process: string | null;
  /** Null for a request, because the router does not know who has answered it. */
  readonly instance: { readonly index: number; readonly release: number } | null;
}

export interface Entry {
  /** The entries of one call of `entriesOf` share equal sources. */
  readonly source: Source;
  readonly timeMs: number;
  readonly text: string;
}

export function isSelected({ apps, requests }: Selection, { app, container }: Log): boolean {
  return (apps === null || apps.includes(app)) && (requests || container !== null);
}

/** Whether `next` has a log that `former` lacks. */
export function isWider(next: Selection, former: Selection): boolean {
  const hasFurtherApps = former.apps !== null && (next.apps?.some((app) => !former.apps?.includes(app)) ?? true);
  return hasFurtherApps || (next.requests && !former.requests);
}

/** A damaged line keeps its whole text, and gets the time `nowMs`. */
export function entriesOf({ app, container }: Log, lines: readonly string[], nowMs: number): readonly Entry[] {
  if (container !== null) {
    const name = container.replace(/\.\d+$/, '');
    const parts = parseInstance(name);
    const instance = parts && { index: parts.index, release: parts.release };
    const source: Source = { app, log: 'output', process: parts?.process ?? name, instance };
    return lines.map((line) => {
      const { time, text } = parseLine(container, line);
      return { source, timeMs: time || nowMs, text };
    });
  }
  const all = { sandbox: sandboxOf(app), process: null, instance: null };
  const sources = new Map<string, Source>();
  return lines.map((line) => {
    const parsed = parseRequest(all, line);
    const request = parsed !== null && isPlausible(parsed) ? parsed : null;
    const process = request?.instance?.slice(all.sandbox.length + 1) ?? '-';
    const source = sources.get(process) ?? {
      app,
      log: 'request',
      process: process === '-' ? null : process,
      instance: null,
    };
    sources.set(process, source);
    return { source, timeMs: request?.time ?? nowMs, text: request?.text ?? line };
  });
}

/** On a full disk, nginx writes a part of a line, and later appends the next one. No protocol could carry such a time. */
function isPlausible({ time, instance }: { readonly time: number; readonly instance: string | null }): boolean {
  return time < Date.UTC(2200, 0) && /^[!-~]{1,128}$/.test(instance ?? '');
}

/** `web.2/r7`, or `web` for a request. */
export function instanceText({ process, instance }: Source): string | null {
  return instance === null ? process : `${process}.${instance.index}/r${instance.release}`;
}
