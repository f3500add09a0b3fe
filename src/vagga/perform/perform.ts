import { exitCodes } from '../base/exit-codes.ts';
import { VaggaRefusal } from '../base/refusal.ts';
import { readCommandLine } from '../command-line/command-line.ts';
import { findCommand } from '../command-line/find-command.ts';
import type { ContainerCommand } from '../config/command.ts';
import { refuseMistakes } from '../config/named-container.ts';
import { runCommand } from '../run/command.ts';
import { showBanner } from './banner.ts';
import { builtFor, readyCommand } from './container-command.ts';
import { expectInotifyLimit } from './inotify-limit.ts';
import type { Performance } from './performance.ts';
import { plannedStart } from './planned-start.ts';
import { performBefore } from './prerequisites.ts';

/** Runs a command of vagga.yaml after its prerequisites and returns the exit code. Throws a VaggaRefusal. */
export async function perform(performance: Performance, word: string, args: readonly string[]): Promise<number> {
  const { place, done, print } = performance;
  const { mistakes } = place.project;
  refuseMistakes(mistakes.get(`commands.${word}`));
  const found = findCommand(place.project, word);
  if (found === null) throw new VaggaRefusal('launcher', `command ${word} not found and is not an alias`);
  const { name, command } = found;
  refuseMistakes(mistakes.get(`commands.${name}`));
  done.add(name);
  // The code for other kinds of commands is loaded on demand, so that plain commands start quickly.
  if (command.tag === 'Supervise') {
    const { performSupervise } = await import('./supervise.ts');
    return performSupervise(performance, perform, name, command.value, args);
  }
  if (command.tag === 'CapsuleCommand') {
    const { performCapsule } = await import('./capsule-command.ts');
    return performCapsule(performance, perform, name, command.value, args);
  }
  const line = readCommandLine(name, command.value, args, print);
  if (typeof line === 'number') return line;
  const before = await performBefore(performance, perform, command.value.prerequisites);
  if (before !== exitCodes.ok) return before;
  return runIn(performance, { name, word }, command.value, line.variables, line.args);
}

async function runIn(
  performance: Performance,
  { name, word }: { readonly name: string; readonly word: string },
  command: ContainerCommand,
  variables: ReadonlyMap<string, string>,
  args: readonly string[],
): Promise<number> {
  const { place, options, print } = performance;
  const built = await builtFor(performance, command);
  if (options.containersOnly) return exitCodes.ok;
  const ready = await readyCommand(performance, perform, name, command, built, variables, args);
  if (typeof ready === 'number') return ready;
  const { start, filling } = ready;
  try {
    expectInotifyLimit(command.expectInotifyLimit, place);
    const withdrawBanner = showBanner(command, place.tell);
    const onStart = plannedStart(performance, { command, word, args, start, fills: filling.names.size });
    const code = await runCommand(start, { onStart, isUnattended: performance.copy !== undefined });
    withdrawBanner();
    if (code === exitCodes.ok) {
      filling.keep();
      if (command.epilog !== null) print(command.epilog);
    }
    return code;
  } finally {
    filling.release();
  }
}
