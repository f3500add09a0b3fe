// The words for the ways out of a lost volume.
import { type Advice, advice, stellwerk } from '../../../base/advice.ts';
import { utcText } from '../../../base/time-text.ts';
import type { Way } from './ways-out.ts';

/** One sentence for each way, best first. Guesses and the empty volume are left out where better data is known. */
export function waysAdvice(ways: readonly Way[]): readonly Advice[] {
  const hasCurrent = ways.some(({ kind }) => kind === 'copy');
  const hasData = ways.slice(1).some(({ kind, isUncertain }) => kind !== 'empty' && kind !== 'folder' && !isUncertain);
  return ways
    .filter(({ kind, isUncertain }) => !(isUncertain && hasCurrent) && !(kind === 'empty' && hasData))
    .flatMap((way) => [wayAdvice(way), ...(way.kind === 'host' ? [otherwiseText(way)] : [])]);
}

function otherwiseText({ host, isFenced }: Way): string {
  const first = `. Switch ${host} off first, because it may still run the program. The command asks for that; in a script, add --host-is-off`;
  return `Otherwise take the first of the following ways that works${isFenced ? '' : first}`;
}

function wayAdvice(way: Way): Advice {
  const { kind, host, upToMs, command, first, emptied, obstacle, isBehind, isUncertain, wholeApp } = way;
  const commands = first === undefined ? (command ?? '') : advice`${first}, and then: ${command ?? ''}`;
  const run =
    obstacle === undefined
      ? commands
      : advice`first correct why ${host} cannot take it (${obstacle === 'drained' ? advice`drained: ${stellwerk('hosts', 'undrain', host)}` : obstacle}), and then run: ${commands}`;
  const time = upToMs === null ? '' : ` (data up to ${utcText(upToMs)})`;
  const loss = emptied === undefined ? '' : `, with "${emptied.join('", "')}" empty`;
  const source = `${time}${isUncertain ? ', if there is one' : ''}${loss}`;
  switch (kind) {
    case 'host':
      return advice`To lose nothing, bring ${host} back${command === null ? '' : advice` and run: ${run}`}`;
    case 'pool':
      return advice`To lose nothing, run ${run} on ${host}; if that fails, see docs/reference/damage.md for the repair`;
    case 'disk':
      return `To lose nothing, mount the disk with the original on ${host}`;
    case 'check':
      return `To lose nothing, let ${host} answer; the process then starts by itself`;
    case 'rival':
      return advice`To continue with the newer one on ${host}: ${run}`;
    case 'copy':
      return advice`To continue from its copy on ${host}${source}${wholeApp ? `, together with the other lost volumes of ${wholeApp}` : ''}: ${run}`;
    case 'absent-copy':
      return `To continue from its copy on ${host}${upToMs === null ? source : time}, bring ${host} back, and look at the status again`;
    case 'older-copy':
      return advice`To continue from its copy on ${host}, which was behind${source}: ${run}`;
    case 'outdated-copy':
      return advice`To continue from an outdated copy on ${host}${source}: ${run}`;
    case 'folder':
      if (way.isUnchecked) return advice`If ${host} was not reset, continue with its folder: ${run}`;
      if (isBehind)
        return advice`To continue with the folder on ${host}, without the writes since that snapshot of its disk: ${run}`;
      return command?.args.includes('--use-copy')
        ? advice`To continue with the folder on ${host}, which may be old: ${run}`
        : advice`If that copy is complete${obstacle === undefined ? ', run' : ''}: ${run}`;
    case 'damaged-copy':
      return advice`Its copy on ${host} is damaged${source}. To continue with its readable files: ${run}`;
    case 'snapshot':
      return advice`To continue from a snapshot${isUncertain ? '' : ` on ${host}`}${source}: ${run}`;
    case 'backup':
      if (command?.args[1] === 'list')
        return advice`The repository may have backups of some of its volumes (docs/guides/recovery.md): ${command}`;
      return advice`To continue from a backup in the repository${source}: ${run}`;
    case 'backup-file':
      return advice`If you have a backup file, restore the folder on another host (docs/guides/recovery.md) and run: ${run}`;
    case 'empty':
      return advice`To start without its data: ${run}`;
    default:
      return kind satisfies never;
  }
}
