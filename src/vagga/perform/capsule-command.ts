import { exitCodes } from '../base/exit-codes.ts';
import { VaggaRefusal } from '../base/refusal.ts';
import { runInCapsule } from '../capsule/run.ts';
import { readCommandLine } from '../command-line/command-line.ts';
import type { Command } from '../config/command.ts';
import { commandWords } from '../run/words.ts';
import { showBanner } from './banner.ts';
import { expectInotifyLimit } from './inotify-limit.ts';
import type { Perform, Performance } from './performance.ts';
import { performBefore } from './prerequisites.ts';

type CapsuleCommand = Extract<Command, { tag: 'CapsuleCommand' }>['value'];

export const capsuleShell = ['/bin/sh', '-c', '$cmdline', '--'];

/** Runs a !CapsuleCommand after its prerequisites and returns the exit code. Throws a VaggaRefusal. */
export async function performCapsule(
  performance: Performance,
  perform: Perform,
  name: string,
  command: CapsuleCommand,
  args: readonly string[],
): Promise<number> {
  const { place, options, cwd, print } = performance;
  const line = readCommandLine(name, command, args, print);
  if (typeof line === 'number') return line;
  const before = await performBefore(performance, perform, command.prerequisites);
  if (before !== exitCodes.ok || options.containersOnly) return before;
  const words = commandWords({ ...command, defaultShell: capsuleShell }, line.args);
  if ('problem' in words) throw new VaggaRefusal('arguments', words.problem);
  expectInotifyLimit(command.expectInotifyLimit, place);
  const withdrawBanner = showBanner(command, place.tell);
  try {
    const code = await runInCapsule(place, options, {
      ...command,
      environ: new Map([...command.environ, ...line.variables]),
      words: words.words,
      cwd,
    });
    if (code === exitCodes.ok && command.epilog !== null) print(command.epilog);
    return code;
  } finally {
    withdrawBanner();
  }
}
