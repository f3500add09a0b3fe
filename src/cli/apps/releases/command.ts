import type { Command } from 'commander';
import { noun } from '../../program/noun.ts';
import { promoteCommand } from '../deploy/command.ts';

export function releasesCommand(): Command {
  return noun('releases', 'List, compare and promote the releases of an app', [promoteCommand()]);
}
