// Counts the requests of a process by path. Clients choose the paths, so only a few get a place, and places change slowly.

export interface PathCount {
  requests: number;
  errors: number;
  timeMs: number;
}

interface Place extends PathCount {
  /** Its recent weight. */
  score: number;
}

/** The name under which all paths without a place are counted. */
export const otherPaths = 'other';
export const maxPaths = 20;
const maxCandidates = 200;
/** A path that was asked for fewer times displaces no other. */
const minRequests = 3;
/** Each change of a place makes new series. After a calm time, this many may change at once. */
const burstOfChanges = 10;
const secondsPerChange = 120;
/** Scores are halved after this time. */
const roundSeconds = 60;
const maxSegments = 5;
const maxCharacters = 100;
const methods = /^(?:GET|HEAD|POST|PUT|PATCH|DELETE|OPTIONS) \//;
/** Numbers, hashes, tokens and mail addresses. */
const identifier = /^\d+(?:\.\w+)?$|^(?=.*\d)(?:[\da-f-]{8,}|.{16,})$|^.{40,}$|@|%40/i;

/** `GET /orders/17;a=b` → `GET /orders/:id`. The request must be without its query. */
export function pathPattern(request: string): string | null {
  if (!methods.test(request)) return null;
  const [method, ...segments] = request.replace(/[;#].*/, '').split('/', maxSegments + 2);
  const shown = segments.map((each, index) => (index === maxSegments ? '*' : identifier.test(each) ? ':id' : each));
  return [method, ...shown]
    .join('/')
    .slice(0, maxCharacters)
    .replace(/[^ -~]/g, '?');
}

export class PathCounts {
  readonly #places = new Map<string, Place>();
  readonly #candidates = new Map<string, { requests: number; score: number }>();
  readonly #others: PathCount = { requests: 0, errors: 0, timeMs: 0 };
  #changes = burstOfChanges;
  #roundStart = 0;

  /** `request` is `METHOD PATH`. */
  add(second: number, request: string | null, status: number, timeMs: number): void {
    if (Math.abs(second - this.#roundStart) >= roundSeconds) this.#beginRound(second);
    const isError = status >= 500;
    // Slow and failing paths are the ones that people look for.
    const weight = 1 + (isError ? 20 : 0) + timeMs / 50;
    const place = request === null ? undefined : (this.#places.get(request) ?? this.#placeOf(request, status, weight));
    const count = place ?? this.#others;
    if (place !== undefined) place.score += weight;
    count.requests += 1;
    count.errors += Number(isError);
    count.timeMs += timeMs;
  }

  counts(): readonly (readonly [path: string, count: PathCount])[] {
    return [...this.#places, ...(this.#others.requests > 0 ? [[otherPaths, this.#others] as const] : [])];
  }

  #placeOf(request: string, status: number, weight: number): Place | undefined {
    const path = pathPattern(request);
    const known = this.#places.get(path ?? '');
    // Scanners ask for many paths that do not exist.
    if (path === null || known !== undefined || (status >= 400 && status < 500)) return known;
    if (this.#places.size >= maxPaths && !this.#makeRoom(path, weight)) return undefined;
    const place = { requests: 0, errors: 0, timeMs: 0, score: this.#candidates.get(path)?.score ?? 0 };
    this.#candidates.delete(path);
    this.#places.set(copyOf(path), place);
    return place;
  }

  #makeRoom(path: string, weight: number): boolean {
    const candidate = this.#candidates.get(path);
    if (candidate === undefined) {
      if (this.#candidates.size >= maxCandidates) this.#forgetRareCandidates();
      this.#candidates.set(copyOf(path), { requests: 1, score: weight });
      return false;
    }
    candidate.requests += 1;
    candidate.score += weight;
    if (candidate.requests < minRequests || this.#changes < 1) return false;
    const [name, weakest] = [...this.#places].reduce((a, b) => (b[1].score < a[1].score ? b : a));
    if (candidate.score <= 2 * weakest.score) return false;
    // The last change is for the best candidate, not for the first.
    if (this.#changes < 2 && [...this.#candidates.values()].some(({ score }) => score > candidate.score)) return false;
    this.#changes -= 1;
    return this.#places.delete(name);
  }

  #forgetRareCandidates(): void {
    const weakestFirst = [...this.#candidates].sort(([, a], [, b]) => a.score - b.score);
    for (const [path] of weakestFirst.slice(0, maxCandidates / 2)) this.#candidates.delete(path);
  }

  #beginRound(second: number): void {
    const seconds = Math.abs(second - this.#roundStart);
    const share = 2 ** (-seconds / roundSeconds);
    this.#roundStart = second;
    this.#changes = Math.min(burstOfChanges, this.#changes + seconds / secondsPerChange);
    for (const each of [...this.#places.values(), ...this.#candidates.values()]) each.score *= share;
  }
}

/** A part of a string would keep the whole piece of the log in memory. */
function copyOf(text: string): string {
  return Buffer.from(text).toString();
}
