import type { Command } from 'commander';

/**
 * The export `commands` of a feature's command.ts, by their names. Every command loads that file, so it imports its
 * modules only in `define`.
 */
export type FeatureCommands = Readonly<Record<string, { readonly summary: string; define(): Promise<Command> }>>;
