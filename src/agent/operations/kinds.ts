import type { OperationKind } from './kind.ts';

/** By their names. An agent loads a kind at its first use. */
export const operationKinds: Readonly<Record<string, () => Promise<OperationKind>>> = {};
