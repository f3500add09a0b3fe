import type { FeatureCommands } from '../../cli/program/feature-commands.ts';

export const commands = {
  'log-drains': {
    summary: 'send the logs of apps to a log service, by OTLP or syslog',
    define: async () => (await import('./command/log-drains.ts')).logDrainsCommand(),
  },
} satisfies FeatureCommands;
