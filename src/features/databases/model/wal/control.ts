// PostgreSQL's control file. These fields have had the same offsets in all versions with a 64-bit build since version 11.
import { crc32c } from '../../../../base/crc32c.ts';
import { positionIn } from './segments.ts';

export const controlFile = 'global/pg_control';

export interface Control {
  readonly system: string;
  readonly timeline: number;
  /** Where a recovery begins. */
  readonly start: number;
  /** False for a replica, and for `wal_level=minimal`. The log then does not lead to later states of these files. */
  readonly canReplay: boolean;
}

const offsets = { version: 8, state: 16, redo: 40, timeline: 48, walLevel: 172 } as const;
const states = { shutDown: 1, shuttingDown: 3, inCrashRecovery: 4, inProduction: 6 } as const;
/** The formats in which the offset of `wal_level` is known. */
const knownVersions = [1300, 1700, 1800];

/** The checksum follows the last field, whose offset depends on the version. Null: the file is damaged. */
function checksumOffset(bytes: Buffer): number | null {
  for (let [offset, crc] = [0, -1]; offset + 4 <= Math.min(bytes.length, 512); offset += 4) {
    if (offset > offsets.walLevel && bytes.readUInt32LE(offset) === ~crc >>> 0) return offset;
    crc = crc32c(crc, bytes, offset, offset + 4);
  }
  return null;
}

/** Null: it is no sound control file. */
export function readControl(bytes: Buffer): Control | null {
  if (checksumOffset(bytes) === null) return null;
  const isMinimal =
    knownVersions.includes(bytes.readUInt32LE(offsets.version)) && bytes.readUInt32LE(offsets.walLevel) === 0;
  return {
    system: `${bytes.readBigUInt64LE(0)}`,
    timeline: bytes.readUInt32LE(offsets.timeline),
    start: positionIn(bytes, offsets.redo),
    canReplay: !isMinimal && Object.values<number>(states).includes(bytes.readUInt32LE(offsets.state)),
  };
}

/**
 * A server that was shut down ignores the log after its last checkpoint. This makes the change with which each start
 * begins, so that the next one replays all of it.
 */
export function asStarted(bytes: Buffer): Buffer {
  const [changed, offset] = [Buffer.from(bytes), checksumOffset(bytes)];
  if (offset === null || bytes.readUInt32LE(offsets.state) !== states.shutDown) return changed;
  changed.writeUInt32LE(states.inProduction, offsets.state);
  changed.writeUInt32LE(~crc32c(-1, changed, 0, offset) >>> 0, offset);
  return changed;
}
