// Generated from the features in scripts/import-rules.mjs by npm run generate; do not edit.
import { operationInputs as operationInputsOfDatabases } from '../../features/databases/contract.ts';

export const featureInputs = {
  ...operationInputsOfDatabases,
};
