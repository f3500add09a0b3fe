import type { FeatureCommands } from '../../cli/program/feature-commands.ts';

export const commands = {
  alerts: {
    summary: 'silence',
    define: async () => (await import('./command/alerts.ts')).alertsCommand(),
  },
  receivers: {
    summary: 'send problems to a chat, a phone or by mail',
    define: async () => (await import('./command/receivers.ts')).receiversCommand(),
  },
} satisfies FeatureCommands;
