import { join } from 'node:path';
import { refuseNewerFile } from '../../formats/numbered.ts';
import type { MasterConfig } from '../config/master-config.ts';
import { bootTableFile } from '../doors/boot-table.ts';
import { floatingFolder } from '../floating/api.ts';
import { definitionFileOf } from '../instance/definition.ts';
import { instanceNames, stateDirOf } from '../instance/state-dirs.ts';
import { machineFile } from '../machine/record.ts';

/**
 * Throws `NewerFormat` if a newer tree has left one of its files. Call it before the tree changes anything: one that
 * misread them could stop containers, or shut their doors.
 */
export function requireKnownFormats({
  path,
  runtimeDir,
  processesDir,
  stateDir,
}: Pick<MasterConfig, 'path' | 'runtimeDir' | 'processesDir' | 'stateDir'>): void {
  refuseNewerFile('tree-journal', join(runtimeDir, 'journal.json'), 'version');
  refuseNewerFile('doors', join(runtimeDir, 'doors.json'));
  refuseNewerFile('doors', bootTableFile(processesDir));
  refuseNewerFile('machine', machineFile(processesDir), 'version');
  refuseNewerFile('floating', join(floatingFolder(path), 'table.json'), 'version');
  for (const name of instanceNames(stateDir)) {
    const dir = stateDirOf(stateDir, name);
    refuseNewerFile('instance', definitionFileOf(dir));
    refuseNewerFile('knot-status', join(dir, 'status'), 'version');
  }
}
