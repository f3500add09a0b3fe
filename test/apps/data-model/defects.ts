import { appsLibrary } from '../../../src/apps/policy/library.ts';
import type { Defects } from './cluster.ts';

/** A broken copy of a module of the scheduler, in addition to `more`. */
export function edited(module: string, text: string, replacement: string, more: Defects = {}): Defects {
  const path = `stellwerk/apps/${module}.lua`;
  const source = more.sources?.[path] ?? appsLibrary.files[path];
  if (!source?.includes(text)) throw new Error(`${path} no longer has: ${text}`);
  return { sources: { ...more.sources, [path]: source.replace(text, replacement) } };
}
