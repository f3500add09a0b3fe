export interface Repetition {
  /** Starts the next run soon. Several calls cause one run. */
  wake(): void;
  stop(): void;
}

const wakeMs = 5;
const afterErrorMs = 1_000;

/** Runs `work` again and again, never twice at once. It resolves with the pause before its next run. */
export function repeat(work: () => Promise<number>, log: (line: string) => void): Repetition {
  let timer = setTimeout(run, wakeMs).unref();
  let isWoken = true;
  let isRunning = false;
  let isStopped = false;
  let lastError = '';

  async function run(): Promise<void> {
    isWoken = false;
    isRunning = true;
    const pauseMs = await work().catch((error: Error) => {
      if (error.message !== lastError) log(error.stack ?? error.message);
      lastError = error.message;
      return afterErrorMs;
    });
    isRunning = false;
    plan(isWoken ? wakeMs : pauseMs);
  }

  function plan(pauseMs: number): void {
    clearTimeout(timer);
    if (!isStopped) timer = setTimeout(run, pauseMs).unref();
  }

  return {
    wake() {
      if (!isWoken && !isRunning) plan(wakeMs);
      isWoken = true;
    },
    stop() {
      isStopped = true;
      clearTimeout(timer);
    },
  };
}
