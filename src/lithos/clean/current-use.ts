import { dirname, join, resolve } from 'node:path';
import type { RefusedConfig } from '../../config/load.ts';
import { formatProblem } from '../../config/problem.ts';
import { sandboxNames } from '../config/load-desired.ts';
import type { MasterConfig } from '../config/master-config.ts';
import { loadProcesses } from '../config/process.ts';
import { loadSandbox, type SandboxConfig } from '../config/sandbox.ts';
import type { SandboxUse } from './image-dirs.ts';
import { type CleanSandbox, imagesOfProcesses, type RunningImages, runningImages } from './used-images.ts';

/** The images and folders that the host uses now, ignoring history. */
export interface CurrentUse {
  readonly sandboxes: readonly SandboxUse[];
  readonly running: RunningImages;
  /** Folders that never count as images: lithos's own folders and those of volumes. */
  readonly others: ReadonlyMap<string, string>;
  /** If not empty, the image-dirs and their sandboxes are unknown. */
  readonly problems: readonly string[];
}

/** Reads sandboxes, processes and the state dir. Never throws. */
export function currentUse(master: MasterConfig): CurrentUse {
  const others = new Map([
    [dirname(master.path), 'the master config'],
    [master.sandboxesDir, 'sandboxes-dir'],
    [master.processesDir, 'processes-dir'],
    [master.runtimeDir, 'runtime-dir'],
    [master.stateDir, 'state-dir'],
    [master.logDir, 'default-log-dir'],
    [master.stdioLogDir, 'stdio-log-dir'],
  ]);
  if (master.configLogDir !== null) others.set(master.configLogDir, 'config-log-dir');
  if (master.devfsDir !== null) others.set(master.devfsDir, 'devfs-dir');
  const sandboxes: SandboxUse[] = [];
  // Read this before the configs, which cover any container that starts in between.
  const running = runningImages(master.stateDir);
  const found = sandboxNames(master.sandboxesDir, master.processesDir);
  if ('unreadable' in found) {
    return { sandboxes, running, others, problems: [`${master.sandboxesDir}: ${found.unreadable}`] };
  }
  const problems = found.problems.map(formatProblem);
  for (const name of found.names) {
    const loaded = loadSandbox(join(master.sandboxesDir, `${name}.yaml`));
    if (loaded.kind === 'refused') {
      problems.push(...texts(loaded));
      continue;
    }
    const { value } = loaded;
    const sandbox = cleanSandbox(master, name, value);
    const file = resolve(master.processesDir, value.configFile ?? `${name}.yaml`);
    others.set(file, `the process config of ${name}`);
    if (sandbox.usedImagesList !== null) others.set(sandbox.usedImagesList, `the used-images-list of ${name}`);
    for (const folder of [...value.readonlyPaths.values(), ...value.writablePaths.values()]) {
      others.set(folder, `a volume of ${name}`);
    }
    const processes = loadProcesses(file);
    const use =
      processes.kind === 'refused' || processes.refused.length > 0
        ? { images: new Map<string, string>(), problems: texts(processes) }
        : imagesOfProcesses(processes, sandbox.imageDirLevels);
    sandboxes.push({ sandbox, ...use });
  }
  return { sandboxes, running, others, problems };
}

function texts({ problems }: Pick<RefusedConfig, 'problems'>): readonly string[] {
  return problems.map(formatProblem);
}

function cleanSandbox(master: MasterConfig, name: string, value: SandboxConfig): CleanSandbox {
  const { imageDir, imageDirLevels, usedImagesList, autoClean } = value;
  // Resolve against the folder of the sandbox configs, not the working directory.
  const list = usedImagesList === null ? null : resolve(master.sandboxesDir, usedImagesList);
  return { name, imageDir, imageDirLevels, usedImagesList: list, autoClean };
}
