// Writes a note or the problem of a check into the log of its instance. A problem goes there if its text may quote a secret.
import { closeSync, constants, openSync, writeSync } from 'node:fs';
import { isObject, type Json } from '../../base/json.ts';
import { instanceLogOf } from '../logs/instance-log.ts';
import { BadRequest } from './bad-request.ts';

const maxLength = 2_000;

/** Returns a single line, so that the text cannot imitate other entries. */
export function parseCheckProblem(value: unknown): string {
  const { problem } = isObject(value as Json) ? (value as { readonly problem?: unknown }) : {};
  if (typeof problem !== 'string') throw new BadRequest('problem: expected a text');
  return problem.replace(/\p{Cc}+/gu, ' ').slice(0, maxLength);
}

/** The knot creates the file, and appends to it at the same time. */
export function logCheck(stdioLogDir: string, name: string, problem: string, nowMs: number): void {
  const file = instanceLogOf(stdioLogDir, name);
  if (file === null) return;
  const fd = openSync(file, constants.O_WRONLY | constants.O_APPEND | constants.O_NOFOLLOW | constants.O_NONBLOCK);
  try {
    writeSync(fd, `${new Date(nowMs).toISOString()} [check] ${problem}\n`);
  } finally {
    closeSync(fd);
  }
}
