import { join } from 'node:path';
import { writeDurably } from '../../base/replace-file.ts';
import { tlsNodesFile } from './stored.ts';

/** The nodes with which TLS has worked. STORAGE/tls-nodes.json keeps them over a restart. */
export interface TlsNodes {
  has(id: string): boolean;
  add(id: string): void;
  /** Resolves when the file is written. */
  written(): Promise<void>;
}

/** Far more than a cluster has. The oldest entries are dropped. */
const max = 10_000;

/** `folder` null: nothing is stored. */
export function openTlsNodes(folder: string | null, log: (line: string) => void): TlsNodes {
  const file = folder === null ? null : join(folder, 'tls-nodes.json');
  const nodes = new Set(file === null ? [] : read(file, log));
  let isStored = true;
  let writing: Promise<void> | null = null;

  const write = async (path: string): Promise<void> => {
    while (!isStored) {
      isStored = true;
      await writeDurably(path, tlsNodesFile.text({ nodes: [...nodes] })).catch((error: Error) =>
        log(`${path} cannot be written: ${error.message}`),
      );
    }
    writing = null;
  };

  return {
    has: (id) => nodes.has(id),
    add(id) {
      if (nodes.has(id)) return;
      nodes.add(id);
      for (const oldest of nodes) {
        if (nodes.size <= max) break;
        nodes.delete(oldest);
      }
      isStored = false;
      if (file !== null) writing ??= write(file);
    },
    written: () => writing ?? Promise.resolve(),
  };
}

function read(file: string, log: (line: string) => void): readonly string[] {
  const nodes = tlsNodesFile.read(file, log)?.nodes ?? [];
  return nodes.filter((id) => id !== null).slice(-max);
}
