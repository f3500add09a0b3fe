import type { VolumeRecord } from '../../../src/lithos/volumes/record.ts';

export interface Folder {
  readonly stamp: string;
  readonly bornAtMs: number;
  /** The numbers of the writes that it contains. */
  readonly writes: number[];
}

export interface Entry {
  record: VolumeRecord | null;
  folder: Folder | null;
}

export type Disk = Map<string, Entry>;
