import type { Command } from 'commander';
import { noun } from '../../program/noun.ts';

export function clustersCommand(): Command {
  return noun('clusters', 'Manage the clusters that this computer knows', []);
}
