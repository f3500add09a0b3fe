import type { FeatureCommands } from '../../cli/program/feature-commands.ts';

export const commands = {
  certificates: {
    summary: 'list and renew certificates; add or remove your own',
    define: async () => (await import('./command/certificates.ts')).certificatesCommand(),
  },
  acme: {
    summary: 'set DNS providers for wildcard certificates, and the account at the authority',
    define: async () => (await import('./command/acme.ts')).acmeCommand(),
  },
} satisfies FeatureCommands;
