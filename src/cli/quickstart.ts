import type { Command } from 'commander';
import { quickstartCommand as definition, installed } from '../../examples/quickstart/launch/command.ts';

export function quickstartCommand(): Command {
  return definition(installed());
}
