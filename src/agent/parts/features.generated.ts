// Generated from the features in scripts/import-rules.mjs by npm run generate; do not edit.
import { start as startOfLogDrains } from '../../features/log-drains/agent.ts';
import { operations as operationsOfDatabases } from '../../features/databases/agent.ts';

export const featureStarts = [
  startOfLogDrains,
];

export const featureOperations = {
  ...operationsOfDatabases,
};
