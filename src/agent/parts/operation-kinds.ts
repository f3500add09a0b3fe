import type { OperationKind } from '../operations/kind.ts';

/** By their names. An agent loads a kind at its first use. */
export const operationKinds: Readonly<Record<string, () => Promise<OperationKind>>> = {
  'db-load': async () => (await import('../../features/databases/agent/load.ts')).load,
  'db-reindex': async () => (await import('../../features/databases/agent/reindex.ts')).reindex,
  'db-restore': async () => (await import('../../features/databases/agent/restore.ts')).restore,
  'db-undo': async () => (await import('../../features/databases/agent/undo.ts')).undo,
  'db-upgrade': async () => (await import('../../features/databases/agent/upgrade.ts')).upgrade,
  drain: async () => (await import('../drain/operation.ts')).drainOperation,
};
