import { aligned } from '../../terminal/table.ts';
import type { Simulated } from '../../verwalter/simulate/simulate.ts';

export interface SizingResult {
  readonly process: string;
  readonly rule: string;
  readonly instanceHours: number;
  readonly overloadedMinutes: number;
  readonly changes: number;
}

export interface SimulatedApp extends Simulated {
  /** How each way of sizing has done, for the processes with a target for requests. */
  readonly sizing: readonly SizingResult[];
}

export function sizingText({ sizing }: SimulatedApp): string {
  const rows = sizing.map(({ process, rule, instanceHours, overloadedMinutes, changes }) => [
    process,
    rule,
    instanceHours.toFixed(1),
    overloadedMinutes.toFixed(1),
    String(changes),
  ]);
  const head = ['process', 'sized by', 'instance-hours', 'overloaded minutes', 'changes'];
  return rows.length === 0 ? '' : `\n${aligned([head, ...rows]).join('\n')}\n\n`;
}
