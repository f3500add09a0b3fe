import type { FeatureCommands } from '../../cli/program/feature-commands.ts';

export const commands = {
  ingress: {
    summary: 'route traffic to healthy hosts: address, dns',
    define: async () => (await import('./command/command.ts')).ingressCommand(),
  },
} satisfies FeatureCommands;
