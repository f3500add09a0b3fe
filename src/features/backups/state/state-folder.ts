import { chownSync, existsSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { operationsKind, recordsFileName, unverifiedFileName } from '../../../apps/model/records-files.ts';
import { isObject, parseJson } from '../../../base/json.ts';
import { refuseNewerFile } from '../../../formats/numbered.ts';
import { textToStore } from '../../../formats/stored-file.ts';

/** Which files of an agent's state folder are saved, and how a restored one continues on this host. */

const stateFiles = ['life', 'peers.json', recordsFileName];

export function isStateFolder(folder: string): boolean {
  return stateFiles.some((name) => existsSync(join(folder, name)));
}

/** Metrics and the recorded input of the scheduler, which are by far the largest part. */
export function isHistory(name: string): boolean {
  return name === 'history' || name === 'recordings' || /\.(history|journal|archive)$/.test(name);
}

/** The record of what was rendered on a host is omitted, so that the agent renders everything again. */
export function isNeverSaved(name: string): boolean {
  return name === 'render' || name.endsWith('.new') || name.endsWith('.tmp');
}

export interface FormerState {
  /** The state folder that is replaced; it may be missing. */
  readonly former: string;
  readonly isSameMachine: boolean;
}

/**
 * Adjusts a restored state folder before use.
 * - `life` must not decrease, because other nodes drop packets from an earlier start.
 * - `peers.json` lists the nodes at backup time. The current file is preferred, and another machine must not count
 * them.
 * - Each shared value keeps its newest version, because the other nodes have that version too.
 * - Operations are dropped, because their checkpoints do not describe the restored data.
 */
export function continueState(folder: string, { former, isSameMachine }: FormerState): void {
  const { uid, gid } = statSync(folder);
  const put = (name: string, text: string, mode: number): void => {
    writeFileSync(join(folder, name), text, { mode });
    if (process.getuid?.() === 0) chownSync(join(folder, name), uid, gid);
  };
  const lives = [former, ...(isSameMachine ? [folder] : [])].map((each) => Number(textOf(join(each, 'life')) ?? 0));
  rmSync(join(folder, 'life'), { force: true });
  const life = Math.max(...lives.filter(Number.isSafeInteger), 0);
  if (life > 0) put('life', `${life}\n`, 0o640);

  const peers = textOf(join(former, 'peers.json')) ?? (isSameMachine ? textOf(join(folder, 'peers.json')) : null);
  rmSync(join(folder, 'peers.json'), { force: true });
  if (peers !== null) put('peers.json', peers, 0o640);

  // The agent keeps the last valid version of each value, and knows with which keys they must be signed.
  const found = [
    join(former, unverifiedFileName),
    join(former, recordsFileName),
    join(folder, recordsFileName),
  ].flatMap(recordsIn);
  const records = found.filter(({ key }) => !String(key).startsWith(`${operationsKind}/`));
  records.sort((a, b) => a.at - b.at);
  if (found.length > 0) put(recordsFileName, textToStore('records', { records }), 0o600);
}

/** Names in the former folder that the backup does not contain and that continue to be used. */
export function carriedOver(former: string, restored: string): readonly string[] {
  if (!existsSync(former) || !statSync(former).isDirectory() || !isStateFolder(former)) return [];
  return readdirSync(former).filter((name) => isHistory(name) && !existsSync(join(restored, name)));
}

function textOf(file: string): string | null {
  try {
    return readFileSync(file, 'utf8');
  } catch {
    return null;
  }
}

function recordsIn(file: string): { readonly at: number; readonly key?: unknown }[] {
  refuseNewerFile('records', file, 'version');
  const text = textOf(file);
  if (text === null) return [];
  try {
    const value = parseJson(text);
    const list = isObject(value) && Array.isArray(value.records) ? value.records : [];
    return list.flatMap((each) => (isObject(each) && typeof each.at === 'number' ? [{ ...each, at: each.at }] : []));
  } catch {
    return [];
  }
}
