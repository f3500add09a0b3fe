import { Command } from 'commander';

export function outdatedCommand(): Command {
  return new Command('outdated');
}
