export interface Repeater {
  /** Runs the work now, or again when the present run has ended. */
  wake(): void;
  /** The error of the last run. */
  problem(): string | null;
  stop(): void;
}

const afterErrorMs = 2_000;

/** Runs `work` one at a time. It returns the milliseconds until its next run, or null to wait for wake(). */
export function repeater(work: () => Promise<number | null>, log: (problem: string) => void): Repeater {
  let timer: NodeJS.Timeout | undefined;
  let problem: string | null = null;
  let isRunning = false;
  let isWanted = false;
  let isStopped = false;

  async function run(): Promise<void> {
    clearTimeout(timer);
    isRunning = true;
    isWanted = false;
    let pauseMs: number | null = afterErrorMs;
    try {
      pauseMs = await work();
      problem = null;
    } catch (error) {
      const { message } = error as Error;
      if (message !== problem && !isStopped) log(message);
      problem = message;
    }
    isRunning = false;
    if (isWanted) pauseMs = 0;
    if (pauseMs !== null && !isStopped) timer = setTimeout(run, pauseMs).unref();
  }

  return {
    wake() {
      isWanted = true;
      if (!isRunning && !isStopped) void run();
    },
    problem: () => problem,
    stop() {
      isStopped = true;
      clearTimeout(timer);
    },
  };
}
