import { commandGroups } from './names.ts';

/** These run on any system. `setup` needs Linux only without hosts, and says so itself. */
const exceptions = ['completion', 'setup'];
const ofParts = ['vagga', 'lithos'];
const subcommands = [
  ...['sync check', 'sync place', 'backups recover', 'backups export-image'],
  ...['cantal agent', 'cantal once', 'cantal values'],
];

/** The refusal of a command that works on the machine itself and so needs Linux. Null: it can run. */
export function linuxOnlyText(name: string, args: readonly string[], platform: NodeJS.Platform): string | null {
  if (platform === 'linux' || exceptions.includes(name)) return null;
  // vagga needs its addon even for its help.
  if (name !== 'vagga' && args.some((word) => word === '--help' || word === '-h')) return null;
  const isWhole = Object.hasOwn(commandGroups['This host'], name) || ofParts.includes(name);
  const command = isWhole ? name : subcommands.find((each) => each === `${name} ${args[0]}`);
  if (command === undefined) return null;
  const advice = name === 'vagga' ? 'Run it in a Linux virtual machine or in WSL' : 'Run it on a host of the cluster';
  return `stellwerk ${command}: this command needs Linux. ${advice}.\n`;
}
