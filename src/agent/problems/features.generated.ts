// Generated from the features in scripts/import-rules.mjs by npm run generate; do not edit.
import { checks as checksOfIngress } from '../../features/ingress/problems.ts';
import { checks as checksOfBackups } from '../../features/backups/problems.ts';
import { checks as checksOfAccess } from '../../features/access/problems.ts';
import { checks as checksOfAlerts } from '../../features/alerts/problems.ts';
import { checks as checksOfSites } from '../../features/sites/problems.ts';

export const featureChecks = [
  ...checksOfIngress,
  ...checksOfBackups,
  ...checksOfAccess,
  ...checksOfAlerts,
  ...checksOfSites,
];
