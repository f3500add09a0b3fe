import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import pLimit from 'p-limit';
import { parseJson } from '../base/json.ts';
import { writeDurably } from '../base/replace-file.ts';
import { parse } from '../base/schema.ts';
import { readStoredFile } from '../formats/stored-file.ts';
import { maxPeers, peersSchema } from './stored.ts';

/**
 * Data that must survive a restart of a node. Votes are not included: a restarted node waits until every candidacy of
 * its former life is over (election/state.ts).
 *
 * `life` numbers the starts. Other nodes drop packets of an earlier life as replays, so it must always increase, even
 * if the clock was set back.
 *
 * `peers.json` holds the addresses of other nodes, so that a cluster finds together again after all nodes were
 * restarted. It also holds their number: a restarted node that reaches nobody must not consider itself the whole
 * cluster, lead, and stop what others run. Their ids allow to subtract removed nodes.
 */
export interface Memory {
  /** The number of this start. It is stored before openMemory returns, if the disk is writable. */
  readonly life: number;
  /** "ip:port" */
  readonly peers: readonly string[];
  /** Number of other nodes known at the last write. */
  readonly others: number;
  /** Their ids; null: written by a version that did not store them. */
  readonly ids: readonly string[] | null;
  /** Never rejects; logs write errors. Writes one version at a time, and the newest one last. */
  remember(peers: readonly string[], others: number, ids?: readonly string[]): Promise<void>;
}

/** The year 2200. A clock beyond it is wrong, and its value must not be stored. */
const latestLife = Date.UTC(2200, 0);

/** `folder` null: nothing is stored, and the clock gives the number of this start. */
export async function openMemory(folder: string | null, wallMs: number, log: (line: string) => void): Promise<Memory> {
  if (folder === null) {
    return { life: Math.floor(wallMs), peers: [], others: 0, ids: null, remember: () => Promise.resolve() };
  }
  const lifeFile = join(folder, 'life');
  const peersFile = join(folder, 'peers.json');

  await mkdir(folder, { recursive: true }).catch((error: Error) => log(`${folder} cannot be made: ${error.message}`));
  const former = readStoredFile(lifeFile, (bytes) => parseLife(`${bytes}`), log) ?? 0;
  const life = Math.max(Math.floor(wallMs), former + 1);
  await write(lifeFile, `${life}\n`, log);
  let wanted = '';
  let written = '';
  const inTurn = pLimit(1);

  const catchUp = async (): Promise<void> => {
    const text = wanted;
    if (text !== written && (await write(peersFile, text, log))) written = text;
  };

  return {
    life,
    ...(readStoredFile(peersFile, (bytes) => parsePeers(`${bytes}`), log) ?? { peers: [], others: 0, ids: null }),
    remember(peers, others, ids) {
      const stored = { ip_addresses: peers.slice(0, maxPeers), nodes: others, ids: ids?.slice(0, maxPeers) };
      wanted = `${JSON.stringify(stored)}\n`;
      return inTurn(catchUp);
    },
  };
}

/** Returns whether it has succeeded. */
async function write(path: string, text: string, log: (line: string) => void): Promise<boolean> {
  try {
    await writeDurably(path, text);
    return true;
  } catch (error) {
    log(`${path} cannot be written, going on: ${(error as Error).message}`);
    return false;
  }
}

function parseLife(text: string): number {
  const value = /^\d{1,15}\n$/.test(text) ? Number(text) : Number.NaN;
  if (!(value <= latestLife)) throw new Error('not the number of a start');
  return value;
}

function parsePeers(text: string): Pick<Memory, 'peers' | 'others' | 'ids'> {
  const { ip_addresses: peers, nodes, ids } = parse(peersSchema, parseJson(text));
  // At most the number of addresses, because a too high number would prevent any leader.
  return { peers, others: Math.min(nodes, peers.length), ids };
}
