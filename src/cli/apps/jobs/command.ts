import type { Command } from 'commander';
import { noun } from '../../program/noun.ts';

export function jobsCommand(): Command {
  return noun('jobs', 'List and control the scheduled jobs of an app', []);
}
