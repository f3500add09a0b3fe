import { closeSync, constants, fstatSync, openSync, readFileSync } from 'node:fs';
import { packageRoot } from '../../native/load.ts';
import { type Input, noteInput } from '../base/noted-inputs.ts';
import type { Project } from '../config/project.ts';
import type { Settings } from '../config/settings.ts';
import { conditionsOf, holds } from './conditions.ts';
import { keep, plansFolder, trustedFolder } from './folder.ts';
import { decodeValue, type Encoded, encodeValue } from './kept-value.ts';
import type { Condition, Identity } from './plan.ts';

// Caches the validated vagga.yaml and settings until one of their files changes. Parsing YAML takes as long as the rest
// of a command.

export interface Config {
  readonly project: Project;
  readonly settings: Settings;
}

interface Kept {
  readonly format: string;
  readonly root: string;
  readonly variables: readonly (string | null)[];
  readonly conditions: readonly KeptCondition[];
  readonly config: Encoded;
}

type KeptIdentity = readonly [dev: string, ino: string, size: string, mtime: string, ctime: string, mode: string];
type KeptCondition = readonly [kind: 'file' | 'absent', path: string, identity?: KeptIdentity];

const format = 'stellwerk vagga config 1';
const maxBytes = 8 * 2 ** 20;
function program(): string {
  return `${packageRoot()}/dist/vagga.cjs`;
}
function variables(): readonly (string | null)[] {
  return [process.env.HOME ?? null, process.env.VAGGA_SETTINGS ?? null];
}

/** Returns null if the configuration is not cached or may be stale. */
export function findConfig(root: string): Config | null {
  if (process.env.VAGGA_NO_KEPT_CONFIG) return null;
  try {
    const folder = trustedFolder(process.env, root);
    const bytes = folder === null ? null : readOwn(`${folder}/${nameOf(root)}`);
    if (bytes === null) return null;
    const kept = JSON.parse(bytes) as Kept;
    if (kept.format !== format || kept.root !== root) return null;
    if (JSON.stringify(kept.variables) !== JSON.stringify(variables())) return null;
    const conditions = kept.conditions.map(conditionOf);
    if (!conditions.every(holds)) return null;
    const config = decodeValue(kept.config) as Config;
    for (const { kind, path } of conditions) noteInput('file', path, kind !== 'absent');
    return config;
  } catch {
    return null; // the caller reads the files again
  }
}

/** Caches the configuration read from these inputs, which are all files. Never throws. */
export function keepConfig(config: Config, inputs: readonly Input[]): void {
  try {
    const folder = plansFolder(process.env);
    if (folder === null || inputs.some(({ look }) => look !== 'file')) return;
    const ofProgram: Input = { look: 'file', path: program(), existed: true };
    const looked = conditionsOf([...inputs, ofProgram], performance.timeOrigin);
    if ('problem' in looked) return;
    const encoded = encodeValue(config);
    if (encoded === undefined) return;
    const { root } = config.project;
    const conditions = looked.conditions.map(keptOf);
    const kept: Kept = { format, root, variables: variables(), conditions, config: encoded };
    keep(folder, root, nameOf(root), Buffer.from(JSON.stringify(kept)));
  } catch {
    // The next run reads the files again.
  }
}

/** Cannot collide with the name of a plan, which starts with a digit. */
function nameOf(root: string): string {
  return `config-${root.replaceAll('%', '%25').replaceAll('/', '%').slice(-200)}`;
}

function readOwn(path: string): string | null {
  const fd = openSync(path, constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK);
  try {
    const stats = fstatSync(fd);
    const own = stats.isFile() && stats.nlink === 1 && stats.uid === process.geteuid?.() && (stats.mode & 0o077) === 0;
    return own && stats.size <= maxBytes ? readFileSync(fd, 'utf8') : null;
  } finally {
    closeSync(fd);
  }
}

function keptOf(condition: Condition): KeptCondition {
  if (condition.kind !== 'file') return ['absent', condition.path];
  const { dev, ino, size, mtimeNs, ctimeNs, mode } = condition.identity;
  const [a = '', b = '', c = '', d = '', e = '', f = ''] = [dev, ino, size, mtimeNs, ctimeNs, mode].map(String);
  return ['file', condition.path, [a, b, c, d, e, f]];
}

function conditionOf([kind, path, kept]: KeptCondition): Condition {
  if (kind === 'absent' || kept === undefined) return { kind: 'absent', path };
  const [dev, ino, size, mtimeNs, ctimeNs, mode] = kept.map(BigInt);
  return { kind: 'file', path, identity: { dev, ino, size, mtimeNs, ctimeNs, mode } as Identity };
}
