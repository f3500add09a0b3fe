// nginx looks for these files at each request, so a comparison of instances begins and ends without a reload.

/** A request that went to the address of one instance. */
export interface Sample {
  readonly address: string;
  readonly startMs: number;
  readonly timeMs: number;
  readonly hasFailed: boolean;
}

/** What a process has answered since the last question. */
export interface Answers {
  readonly requests: number;
  /** Those that have failed or were slow. */
  readonly troubles: number;
  readonly samples: readonly Sample[];
}

export const slowMs = 250;

/** The requests of this door that hash to this address go there. */
export function sampleFile(door: number, address: string): string {
  return `${door}-${address}`;
}

export function isSampleFileOf(door: number, file: string): boolean {
  return file.startsWith(sampleFile(door, ''));
}

/**
 * Reads the end of a line of the request log. Null also if no connection came about: checks and gossip judge that, and a
 * later attempt has reached another instance.
 */
export function sampleOf(tail: string, second: number, status: number, timeMs: number): Sample | null {
  const [, address, attempt] = /" ([\d.]+)\/(first|repeat)$/.exec(tail) ?? [];
  if (address === undefined) return null;
  return { address, startMs: second * 1000 - timeMs, timeMs, hasFailed: status >= 500 || attempt === 'repeat' };
}
