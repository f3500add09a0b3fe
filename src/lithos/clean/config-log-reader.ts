import { closeSync, constants, fstatSync, openSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { isObject, tryParseJson } from '../../base/json.ts';
import { tryParse } from '../../base/schema.ts';
import { namePattern } from '../config/common.ts';
import { imageNameProblem } from '../config/process.ts';
import { imageUse } from '../instance/stored.ts';

/** One line of a config log: the processes configured for a sandbox from a given time on. */
export interface ConfigLogEntry {
  readonly timeMs: number;
  /** Image names by process names. */
  readonly images: ReadonlyMap<string, string>;
}

export interface ImageVersion {
  readonly image: string;
  /** The last time it was configured. Infinity if the newest line still lists it. */
  readonly lastUsedMs: number;
  /** The log file that mentions it last. */
  readonly file: string;
}

/** Versions by process name, newest first. */
export type History = ReadonlyMap<string, readonly ImageVersion[]>;

export type HistoryReading =
  | { readonly kind: 'read'; readonly history: History }
  /** The logs contain no lines. */
  | { readonly kind: 'none'; readonly problem: string }
  | { readonly kind: 'broken'; readonly problem: string };

/** Which earlier versions of each process count as used. */
export interface HistoryRule {
  /** Null means no age limit. */
  readonly historyDays: number | null;
  /** Minimum number of versions to keep, regardless of age. */
  readonly versionsMin: number;
  /** Maximum number of versions to keep, regardless of age. `versionsMin` takes precedence. */
  readonly versionsMax: number;
}

interface LogText {
  readonly file: string;
  readonly text: string;
}

export const msPerDay = 86_400_000;

const rfc3339 = /^\d{4}-\d\d-\d\d[Tt]\d\d:\d\d:\d\d(?:\.\d+)?(?:[Zz]|[+-]\d\d:\d\d)$/;
const rolledName = /^(?<sandbox>[\w@-]+)\.log\.(?<time>.+)$/;

/** A line is `TIME JSON`: an RFC 3339 time, a blank, and the processes by name. */
export function parseConfigLogLine(line: string): ConfigLogEntry | { readonly problem: string } {
  const blank = line.indexOf(' ');
  const time = blank < 0 ? line : line.slice(0, blank);
  const timeMs = timeOf(time);
  if (timeMs === null) return { problem: 'expected an RFC 3339 time, a blank and JSON' };
  const value = tryParseJson(line.slice(time.length));
  if (value === undefined) return { problem: 'invalid JSON after the time' };
  if (!isObject(value)) return { problem: 'expected a JSON object of processes' };
  const images = new Map<string, string>();
  for (const [name, definition] of Object.entries(value)) {
    if (!namePattern.test(name)) return { problem: `${JSON.stringify(name)} is not a valid process name` };
    const image = tryParse(imageUse, definition)?.image;
    if (image === undefined) return { problem: `process ${name} has no image` };
    const problem = plainImageProblem(image);
    if (problem !== null) return { problem: `process ${name}: ${problem}` };
    images.set(name, image);
  }
  return { timeMs, images };
}

/** Accepts names of any depth, because image-dir-levels may have changed since the line was written. */
export function plainImageProblem(image: string): string | null {
  // Names are printed one per line.
  if (/\p{Cc}/u.test(image)) return `${JSON.stringify(image)}: expected no control characters`;
  return imageNameProblem(image, image.split('/').length);
}

function timeOf(text: string): number | null {
  if (!rfc3339.test(text)) return null;
  const timeMs = Date.parse(text);
  return Number.isNaN(timeMs) ? null : timeMs;
}

/** Merges the files of one sandbox, oldest first. One invalid line invalidates the whole history. */
export function historyOf(files: Iterable<LogText>): HistoryReading {
  const versions = new Map<string, Map<string, ImageVersion>>();
  let newest: ReadonlyMap<string, string> | null = null;
  const use = (process: string, image: string, timeMs: number, file: string): void => {
    const known = versions.get(process) ?? new Map<string, ImageVersion>();
    // A clock that was set back must not make a version older than it is.
    const lastUsedMs = Math.max(timeMs, known.get(image)?.lastUsedMs ?? timeMs);
    versions.set(process, known.set(image, { image, lastUsedMs, file }));
  };
  for (const { file, text } of files) {
    const lines = text.split('\n');
    if (lines.at(-1) === '') lines.pop();
    for (const [index, line] of lines.entries()) {
      const entry = parseConfigLogLine(line);
      if ('problem' in entry) return { kind: 'broken', problem: `${file}:${index + 1}: ${entry.problem}` };
      // Lines are written only on changes, so the previous line applied until this one.
      for (const [process, image] of newest ?? []) {
        const told = versions.get(process)?.get(image)?.file ?? file;
        if (entry.images.get(process) !== image) use(process, image, entry.timeMs, told);
      }
      for (const [process, image] of entry.images) use(process, image, entry.timeMs, file);
      newest = entry.images;
    }
  }
  if (newest === null) return { kind: 'none', problem: 'the config log holds no line' };
  const current = newest;
  const newestFirst = ([process, known]: readonly [string, ReadonlyMap<string, ImageVersion>]) => {
    const all = [...known.values()].map((version) =>
      current.get(process) === version.image ? { ...version, lastUsedMs: Number.POSITIVE_INFINITY } : version,
    );
    // Avoid subtraction: two infinities would give NaN.
    return [
      process,
      all.sort((a, b) => (a.lastUsedMs > b.lastUsedMs ? -1 : a.lastUsedMs < b.lastUsedMs ? 1 : 0)),
    ] as const;
  };
  return { kind: 'read', history: new Map([...versions].map(newestFirst)) };
}

export function keptVersions(history: History, rule: HistoryRule, nowMs: number): readonly ImageVersion[] {
  const sinceMs = rule.historyDays === null ? Number.NEGATIVE_INFINITY : nowMs - rule.historyDays * msPerDay;
  return [...history.values()].flatMap((versions) =>
    versions.filter(
      ({ lastUsedMs }, index) => index < rule.versionsMin || (index < rule.versionsMax && lastUsedMs >= sinceMs),
    ),
  );
}

/** Parses the name of a rotated config log, `SANDBOX.log.TIME`. Returns null for any other name. */
export function parseRolledName(name: string): { readonly sandbox: string; readonly timeMs: number } | null {
  const { sandbox, time } = rolledName.exec(name)?.groups ?? {};
  const timeMs = time === undefined ? null : timeOf(time);
  return sandbox === undefined || timeMs === null ? null : { sandbox, timeMs };
}

/** Reads all config logs of a sandbox, including rotated ones. Never throws. */
export function readHistory(dir: string, sandbox: string): HistoryReading {
  const current = `${sandbox}.log`;
  const list = (): readonly string[] =>
    readdirSync(dir).filter((name) => name === current || name.startsWith(`${current}.`));
  try {
    const own = list();
    const rolled: { readonly name: string; readonly timeMs: number }[] = [];
    for (const name of own) {
      if (name === current) continue;
      const parsed = parseRolledName(name);
      // The file may be a compressed or renamed part of the history.
      if (parsed === null) {
        return { kind: 'broken', problem: `${join(dir, name)}: its suffix is not a timestamp; move it elsewhere` };
      }
      rolled.push({ name, timeMs: parsed.timeMs });
    }
    const ordered = rolled.sort((a, b) => a.timeMs - b.timeMs).map(({ name }) => name);
    if (own.includes(current)) ordered.push(current);
    if (ordered.length === 0) return { kind: 'none', problem: `${join(dir, current)} is not there` };
    const reading = historyOf(texts(ordered.map((name) => join(dir, name))));
    // If the tree rotated the log meanwhile, part of it was not read.
    if (list().some((name) => !own.includes(name))) {
      return { kind: 'broken', problem: `${join(dir, current)} was rolled while it was read; try again` };
    }
    return reading;
  } catch (error) {
    const { code, path = dir, message } = error as NodeJS.ErrnoException;
    if (code === 'ENOENT' && path === dir) return { kind: 'none', problem: `${dir} is not there` };
    return { kind: 'broken', problem: `${path}: cannot be read (${code ?? message})` };
  }
}

/** Reads one file at a time, because together they may not fit in memory. */
function* texts(files: readonly string[]): Generator<LogText> {
  for (const file of files) {
    const text = readText(file);
    if ('problem' in text) throw Object.assign(new Error(text.problem), { path: file });
    yield { file, text: text.text };
  }
}

/** Reads a regular file. Rejects FIFOs and invalid UTF-8. */
export function readText(file: string): { readonly text: string } | { readonly problem: string } {
  let fd: number;
  try {
    fd = openSync(file, constants.O_RDONLY | constants.O_NONBLOCK);
  } catch (error) {
    return { problem: String((error as NodeJS.ErrnoException).code) };
  }
  try {
    if (!fstatSync(fd).isFile()) return { problem: 'not a regular file' };
    return { text: new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(readFileSync(fd)) };
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    return { problem: code === 'ERR_ENCODING_INVALID_ENCODED_DATA' ? 'not UTF-8' : String(code) };
  } finally {
    closeSync(fd);
  }
}
