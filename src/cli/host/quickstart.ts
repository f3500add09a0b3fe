import type { Command } from 'commander';
import { quickstartCommand as definition, installed } from '../../quickstart/command.ts';

export function quickstartCommand(): Command {
  return definition(installed());
}
