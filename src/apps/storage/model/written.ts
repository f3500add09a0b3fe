// Finds data among the files that an instance has written outside its volumes.
import { posix } from 'node:path';
import { isBelow } from '../../../config/paths.ts';
import { isDatabaseFile, isDataName, isDataPlace } from '../../model/data-names.ts';

/** GET /v1/apps/APP/written. */
export interface WrittenView {
  readonly instances: readonly WrittenData[];
  /** With `?discarded`: what former instances have left on their hosts. The newest come first. */
  readonly discarded?: readonly DiscardedFiles[];
  /** The hosts whose file system cannot hold the files that their instances should keep. */
  readonly cannotKeep?: readonly string[];
  /** Why the instances of a host are not listed, by its name. */
  readonly silent: Readonly<Record<string, string>>;
}

/** Its `folders` are empty if nothing looks like data. */
export interface DiscardedFiles extends WrittenData {
  /** Identifies them on their host. */
  readonly id: string;
  /** On the host. */
  readonly folder: string;
  readonly release: number;
  readonly discardedAt: number;
}

/** Of an instance that has some. */
export interface WrittenData {
  readonly process: string;
  /** `web.2` */
  readonly name: string;
  readonly host: string;
  /** They outlast a restart. */
  readonly isKept: boolean;
  /** The largest first. Empty: its host does not answer, and has reported data before. */
  readonly folders: readonly DataFolder[];
}

export interface DataFolder {
  readonly path: string;
  /** The deepest folder that has all these files. */
  readonly common: string;
  /** It has only data, as far as its name tells, so it can become a volume. */
  readonly isForData: boolean;
  readonly files: number;
  readonly bytes: number;
}

export interface WrittenFile {
  /** In the container. */
  readonly path: string;
  readonly bytes: number;
}

const mostFolders = 50;
/** What programs and package managers can create again. */
const scratchPlace =
  /^\/(?:tmp|run|etc|dev|lib|s?bin|usr\/(?:local\/)?(?:lib\/sysimage|s?bin|include|etc)|usr\/share\/(?:doc|man|locale|zoneinfo)|var\/(?:tmp|run|lock|cache|log|lib\/(?:apt|dpkg|rpm|dnf|apk|nginx|apache2|php|pam|ucf|systemd|logrotate|sudo|misc)))\//;
const scratchFolder =
  /^(?:\.?(?:tmp|temp|caches?|logs?|pids|sessions|run)|__pycache__|node_modules|(?:site|dist)-packages|nltk_data|gems|vendor|framework|\.(?:next|npm|venv|m2|gradle|pki|gnupg))$/i;
const scratchFile = /\.(?:pid|lock|log|sock|pyc|tmp)$/;
/** Celery keeps only the times of its last runs there. */
const scratchDatabase = /^celerybeat-schedule/;
/** What people upload or enter, unless the program has collected it among its assets. */
const document =
  /\.(?:jpe?g|png|gif|webp|heic|pdf|docx?|xlsx?|odt|ods|csv|jsonl|ndjson|mp3|mp4|mov)$|^(?:db|data|database|store)\.json$/i;
const assetFolder = /\/(?:static\w*|assets|themes?|plugins?|bundles|wp-(?:admin|includes))\//i;
const ofOneRun =
  /^\/(?:dev|run|var\/(?:run|lock|cache)|tmp\/(?:hsperfdata_\w+|(?:node|v8)-compile-cache[\w-]*))(?:\/|$)|\/(?:__pycache__|\.cache|\.npm)(?:\/|$)|\.(?:pid|sock|pyc)$|^\/etc\/(?:hosts|hostname|resolv\.conf)$/;
/** LevelDB and RocksDB have their last writes in such a file. */
const writeAheadLog = /^0\d{5,}\.log$/;
/** Programs may keep data beside their code. Captures the folders below the place of the code. */
const codePlace = /^(?:\/usr\/(?:local\/)?lib|.*?\/(?:dist|build))(\/(?:.*\/)?)/i;
/** Other names of data folders, such as `media`, are usual in build output. */
const dataAmongCode = /\/(?:data|db|database|storage|uploads?|attachments)\//i;

function isForData(folder: string): boolean {
  return isDataPlace(folder) || isDataName(posix.basename(folder));
}

/** Whether nothing in the folder or below it counts as data. */
export function isScratchFolder(path: string): boolean {
  return scratchPlace.test(`${path}/`) || path.split('/').some((name) => scratchFolder.test(name));
}

/** Whether a new instance does not miss the file or folder, because it belongs to one run or is only a cache. */
export function isOfOneRun(path: string): boolean {
  return ofOneRun.test(path);
}

/** The topmost folder above the file that looks like a place for data, or null. `mounts` have files of the project. */
function dataFolderOf(path: string, mounts: readonly string[]): string | null {
  const names = path.split('/').slice(1, -1);
  if (isScratchFolder(posix.dirname(path))) return null;
  const file = posix.basename(path);
  if (scratchDatabase.test(file)) return null;
  const isDatabase = isDatabaseFile(file) || writeAheadLog.test(file);
  const belowCode = codePlace.exec(path)?.[1];
  const isCode = belowCode !== undefined && !dataAmongCode.test(belowCode);
  if (!isDatabase && (isCode || scratchFile.test(file))) return null;
  const folders = names.map((_, index) => `/${names.slice(0, index + 1).join('/')}`);
  const named = folders.find(isForData);
  const isDocument = document.test(file) && !assetFolder.test(path);
  const isData = isDatabase || isDocument || mounts.some((mount) => isBelow(path, mount));
  return named ?? (isData ? posix.dirname(path) : null);
}

export function dataFolders(files: readonly WrittenFile[], mounts: readonly string[] = []): readonly DataFolder[] {
  const found = new Map<string, DataFolder>();
  for (const file of files) {
    const path = dataFolderOf(file.path, mounts);
    if (path === null) continue;
    let { files = 0, bytes = 0, common = posix.dirname(file.path) } = found.get(path) ?? {};
    while (!isBelow(file.path, common)) common = posix.dirname(common);
    found.set(path, { path, common, isForData: isForData(path), files: files + 1, bytes: bytes + file.bytes });
  }
  return [...found.values()].sort((a, b) => b.bytes - a.bytes).slice(0, mostFolders);
}
