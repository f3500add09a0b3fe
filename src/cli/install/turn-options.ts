// The options of the commands that change one host after the other.
import type { Command } from 'commander';
import { duration } from '../remote/duration-option.ts';

export interface TurnOptions {
  readonly force: boolean;
  /** In ms, like the next. */
  readonly watch: number;
  readonly deadline: number;
}

/** Longer than the 10 s after which agents report most problems. */
export const watchMs = 15_000;
export const hostsHelp = 'USER@HOST, ssh://USER@HOST:PORT or a name from ~/.ssh/config; USER is root or may use sudo';

export const refusedExits = [
  ['1', 'refused; nothing was changed'],
  ['2', 'wrong options'],
  ['3', 'ssh cannot log in to a host; nothing was changed'],
] as const;

const usual = {
  watch: watchMs,
  deadline: 120_000,
  turn: 'host',
  forceHelp: 'start although the cluster has errors; new problems still stop the command',
  deadlineHelp: 'how long it may take to become healthy',
};

export function withTurnOptions(command: Command, own: Partial<typeof usual> = {}): Command {
  const { watch, deadline, turn, forceHelp, deadlineHelp } = { ...usual, ...own };
  const watchHelp = `how long the cluster must stay healthy after each ${turn}`;
  return command
    .option('--force', forceHelp, false)
    .option('--watch <time>', `${watchHelp} (default: ${watch / 1_000}s)`, duration, watch)
    .option('--deadline <time>', `${deadlineHelp} (default: ${deadline / 60_000}m)`, duration, deadline);
}
