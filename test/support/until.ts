import { setTimeout as sleep } from 'node:timers/promises';

export interface UntilOptions {
  /** Names the condition in the error. The default is the source text of the probe. */
  readonly what?: string;
  /** Returns, or resolves to, more text or data for the error, such as a log. */
  readonly tell?: () => unknown;
  readonly limitMs?: number;
  /** The pause between two probes. By default it grows from 5 to 100 ms. */
  readonly intervalMs?: number;
  /** Pauses at least three times as long as the last probe took, up to two seconds. */
  readonly spares?: boolean;
  /** Treats an error of the probe as "not yet", for example while a server starts. Otherwise the error ends the wait. */
  readonly retryErrors?: boolean;
}

type Falsy = false | 0 | '' | null | undefined;

/** Generous, because other tests run at the same time. Only a test that fails waits that long. */
const defaultLimitMs = 60_000;

/** Calls `probe` until its result is truthy, and returns that result. A function in place of the options is `tell`. */
export async function until<T>(
  probe: () => T | Promise<T>,
  options: UntilOptions | (() => unknown) = {},
): Promise<Exclude<T, Falsy>> {
  const given: UntilOptions = typeof options === 'function' ? { tell: options } : options;
  const { what = String(probe), limitMs = defaultLimitMs } = given;
  const startMs = performance.now();
  for (;;) {
    // Read before the probe, so that a process that was stalled beyond the limit probes once more.
    const waitedMs = performance.now() - startMs;
    let cause: unknown;
    try {
      const found = await probe();
      if (found) return found as Exclude<T, Falsy>;
    } catch (error) {
      if (!given.retryErrors) throw error;
      cause = error;
    }
    if (waitedMs >= limitMs) {
      const lines = [`not within ${limitMs / 1000} s: ${what}`, textOf(cause), await told(given.tell)];
      throw new Error(lines.filter((line) => line !== '').join('\n'), { cause });
    }
    // A slow probe, such as a start of Node.js, would otherwise take the CPU time from what it waits for.
    const restMs = Math.min(3 * (performance.now() - startMs - waitedMs), 2_000);
    await sleep(Math.max(given.spares ? restMs : 0, given.intervalMs ?? Math.min(100, 5 + waitedMs / 20)));
  }
}

/** Calls `check`, which usually holds assertions, until it does not throw, and returns its result. */
export async function untilPasses<T>(
  check: () => T | Promise<T>,
  options: Omit<UntilOptions, 'retryErrors'> = {},
): Promise<T> {
  const probe = async () => ({ result: await check() });
  return (await until(probe, { what: String(check), ...options, retryErrors: true })).result;
}

/** A failure of `tell` must not hide which condition was not met. */
async function told(tell: UntilOptions['tell']): Promise<string> {
  try {
    return textOf(await tell?.());
  } catch (error) {
    return `no details: ${textOf(error)}`;
  }
}

function textOf(value: unknown): string {
  if (value instanceof Error) return value.message;
  return typeof value === 'string' ? value : (JSON.stringify(value) ?? '');
}
