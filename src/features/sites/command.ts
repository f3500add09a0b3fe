import type { FeatureCommands } from '../../cli/program/feature-commands.ts';

export const commands = {
  sites: {
    summary: 'link data centres: name, join, leave, key, …',
    define: async () => (await import('./command/sites-command.ts')).sitesCommand(),
  },
} satisfies FeatureCommands;
