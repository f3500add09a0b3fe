/** The exit codes of docs/reference/commands.md. */
export const exits = { fine: 0, notFine: 1, usage: 2, unreachable: 3, partly: 4 } as const;

/** The help text for `exits.partly` of a command that changes shared records. */
export const unconfirmedExit = 'the change is stored, but a majority of the hosts has not confirmed it';

/** No agent answered, or the response was not HTTP. */
export class AgentUnreachable extends Error {}

/** Wrong arguments, or a mistake in stellwerk.yaml. */
export class UsageError extends Error {}

/** The command has changed something, but could not complete. */
export class PartlyDone extends Error {}

const errorClasses = [
  [exits.usage, UsageError],
  [exits.unreachable, AgentUnreachable],
  [exits.partly, PartlyDone],
] as const;

export function exitOf(error: unknown): number {
  return errorClasses.find(([, type]) => error instanceof type)?.[0] ?? exits.notFine;
}

/** The reverse of `exitOf`. */
export function errorWith(exit: number, message: string): Error {
  return new (errorClasses.find(([code]) => code === exit)?.[1] ?? Error)(message);
}

/** Runs a command and sets the exit code that it returns. Errors become one line on standard error. */
export async function attempt(name: string, run: () => Promise<number>, program = 'stellwerk'): Promise<void> {
  try {
    process.exitCode = await run();
  } catch (error) {
    process.stderr.write(`${program} ${name}: ${(error as Error).message}\n`);
    process.exitCode = exitOf(error);
  }
}
