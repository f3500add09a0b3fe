import type { FeatureCommands } from '../../cli/program/feature-commands.ts';

export const commands = {
  db: {
    summary: 'console, dump, load, upgrade, url',
    define: async () => (await import('./command/command.ts')).dbCommand(),
  },
} satisfies FeatureCommands;
