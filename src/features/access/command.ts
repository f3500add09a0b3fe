import type { FeatureCommands } from '../../cli/program/feature-commands.ts';

export const commands = {
  users: {
    summary: 'add, change, remove, distrust a stolen key',
    define: async () => (await import('./command/users-command.ts')).usersCommand(),
  },
} satisfies FeatureCommands;
