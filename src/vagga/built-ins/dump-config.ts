import type { Project } from '../config/project.ts';
import type { Settings } from '../config/settings.ts';

/** The whole configuration as JSON, with defaults filled in. */
export function dumpConfig({ root, file, containers, commands, commandFiles }: Project, settings: Settings): string {
  return `${JSON.stringify({ root, file, containers, commands, commandFiles, settings }, plain, 2)}\n`;
}

function plain(_: string, value: unknown): unknown {
  return value instanceof Map ? Object.fromEntries(value) : value;
}
