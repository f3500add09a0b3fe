// Generated from the features in scripts/import-rules.mjs by npm run generate; do not edit.
import { commands as commandsOfDatabases } from '../../features/databases/command.ts';
import { commands as commandsOfIngress } from '../../features/ingress/command.ts';
import { commands as commandsOfCertificates } from '../../features/certificates/command.ts';
import { commands as commandsOfBackups } from '../../features/backups/command.ts';
import { commands as commandsOfLogDrains } from '../../features/log-drains/command.ts';
import { commands as commandsOfAccess } from '../../features/access/command.ts';
import { commands as commandsOfAlerts } from '../../features/alerts/command.ts';
import { commands as commandsOfSites } from '../../features/sites/command.ts';
import { commands as commandsOfBuilder } from '../../features/builder/command.ts';

export const featureCommands = {
  ...commandsOfDatabases,
  ...commandsOfIngress,
  ...commandsOfCertificates,
  ...commandsOfBackups,
  ...commandsOfLogDrains,
  ...commandsOfAccess,
  ...commandsOfAlerts,
  ...commandsOfSites,
  ...commandsOfBuilder,
};
