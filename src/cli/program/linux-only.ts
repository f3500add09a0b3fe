import { otherGroups } from './names.ts';

const ofParts = ['vagga', 'lithos'];
const subcommands = [
  ...['sync check', 'sync place', 'backups recover', 'backups export-image', 'hosts backup', 'hosts restore'],
  ...['cantal agent', 'cantal once', 'cantal values'],
];

/** The name of a command that works on the machine itself, and so needs the native programs. */
function nativeCommand(name: string, args: readonly string[]): string | undefined {
  if (name === 'completion') return undefined;
  // vagga needs its addon even for its help.
  if (name !== 'vagga' && args.some((word) => word === '--help' || word === '-h')) return undefined;
  const isWhole = Object.hasOwn(otherGroups['This host'], name) || ofParts.includes(name);
  return isWhole ? name : subcommands.find((each) => each === `${name} ${args[0]}`);
}

/** The refusal of such a command if the package lacks the programs for this machine. Null: it can run. */
export function architectureRefusal(name: string, args: readonly string[], mismatch: string): string | null {
  const command = nativeCommand(name, args);
  return command === undefined ? null : `stellwerk ${command}: ${mismatch}.\n`;
}

/** The refusal of such a command on another system than Linux. Null: it can run. */
export function linuxOnlyText(name: string, args: readonly string[], platform: NodeJS.Platform): string | null {
  const command = nativeCommand(name, args);
  if (platform === 'linux' || command === undefined) return null;
  const advice = name === 'vagga' ? 'Run it in a Linux virtual machine or in WSL' : 'Run it on a host of the cluster';
  return `stellwerk ${command}: this command needs Linux. ${advice}.\n`;
}
