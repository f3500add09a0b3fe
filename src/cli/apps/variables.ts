import { Command } from 'commander';

export function variablesCommand(): Command {
  return new Command('variables');
}
