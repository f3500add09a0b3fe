import { Command } from 'commander';

export function stopCommand(): Command {
  return new Command('stop');
}

export function startCommand(): Command {
  return new Command('start');
}
