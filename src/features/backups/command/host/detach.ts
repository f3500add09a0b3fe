// Makes the restored files of a lost host those of the first host of a cluster.

import { existsSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { isMap, isScalar, parseDocument } from 'yaml';
import { newRecord } from '../../../../agent/records/merge.ts';
import { entriesOfText, textOfEntries } from '../../../../agent/records/stored.ts';
import { removedRecords } from '../../../../agent/removal/records.ts';
import type { Origin } from '../../../../apps/model/drill.ts';
import { sandboxOf } from '../../../../apps/model/names.ts';
import { drillRecord } from '../../../../apps/model/records.ts';
import { recordsFileName } from '../../../../apps/model/records-files.ts';
import { appsStateOf } from '../../../../apps/model/state.ts';
import { isObject, type Json } from '../../../../base/json.ts';
import { readTextFile } from '../../../../base/text-file.ts';
import { peekSchedule } from '../../../../verwalter/schedule/storage.ts';
import { agentConfigFile, storageDirOf } from '../../state/host.ts';
import { masterOn } from '../../state/volumes.ts';

/** These describe the lost host, or make the agent look and wait for the others. */
const lostOptions = ['host', 'hostname', 'name', 'machine-id', 'join', 'expected-peers', 'min-cluster'];

/** The agent must be stopped. The files keep their owners. */
export function detachFromLostHosts(base: string): void {
  const edit = (file: string, change: (text: string) => string): void => {
    if (existsSync(file)) writeFileSync(file, change(readTextFile(file)), { flush: true });
  };
  edit(join(base, agentConfigFile), (text) => {
    const document = parseDocument(text, { schema: 'failsafe' });
    if (!isMap(document.contents)) return text;
    document.contents.items = document.contents.items.filter(
      ({ key }) => !(isScalar(key) && lostOptions.includes(String(key.value).replaceAll('_', '-'))),
    );
    return document.toString({ lineWidth: 0, flowCollectionPadding: false });
  });
  // The record of a removal has the number and the addresses of the hosts that remained.
  edit(join(storageDirOf(base), recordsFileName), (text) =>
    textOfEntries(
      entriesOfText(text).filter((entry) => !(isObject(entry) && String(entry.key).startsWith(removedRecords.key('')))),
    ),
  );
  removeInstances(base);
}

/** The agent does not know that the lost host has rendered these files. Those of an app that gets no instance here would stay. */
export function removeInstances(base: string): void {
  const folder = masterOn(base)?.processesDir;
  if (folder === undefined) return;
  for (const { name } of Object.values(appsStateOf(peekSchedule(storageDirOf(base))?.data)?.apps ?? {}))
    rmSync(join(folder, `${sandboxOf(name)}.yaml`), { force: true });
}

/** The agent must be stopped, because it would act as the original until it had this record. */
export function markAsDrill(storageDir: string, keys: readonly Uint8Array[], origin: Origin): void {
  addRecord(storageDir, keys, drillRecord.key, origin, origin.atMs);
}

/** The agent must be stopped. It passes the record on when it meets the other hosts. */
export function addRecord(
  storageDir: string,
  keys: readonly Uint8Array[],
  key: string,
  value: Json,
  atMs: number,
): void {
  const file = join(storageDir, recordsFileName);
  const before = existsSync(file) ? entriesOfText(readTextFile(file)) : [];
  writeFileSync(file, textOfEntries([...before, newRecord(keys, new Map(), key, value, atMs)]), { flush: true });
}
