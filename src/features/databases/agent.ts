import type { OperationKinds } from '../../agent/operations/kind.ts';

export const operations: OperationKinds = {
  'db-load': async () => (await import('./agent/load.ts')).load,
  'db-reindex': async () => (await import('./agent/reindex.ts')).reindex,
  'db-restore': async () => (await import('./agent/restore.ts')).restore,
  'db-undo': async () => (await import('./agent/undo.ts')).undo,
  'db-upgrade': async () => (await import('./agent/upgrade.ts')).upgrade,
};
