import type { FeatureCommands } from '../../cli/program/feature-commands.ts';

export const commands = {
  backups: {
    summary: 'setup, status, run, restore, …',
    define: async () => (await import('./command/command.ts')).backupsCommand(),
  },
} satisfies FeatureCommands;
