// Files with private keys, named by their digests. Agents hand them out only over TLS.

import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, statSync } from 'node:fs';
import { join } from 'node:path';
import type { HostSettings } from '../../apps/model/host-settings.ts';
import { routerPath } from '../../apps/router/layout.ts';
import { replaceFile } from '../../base/replace-file.ts';
import { route } from '../../http/implement.ts';
import { askPeer } from '../../http/peers/ask-peer.ts';
import type { PeerClient } from '../../http/peers/peer-http.ts';
import { json, problem, type Route } from '../../http/route.ts';
import { askMembers } from '../../verwalter/ask-hosts.ts';
import type { Peers } from '../../verwalter/ports.ts';
import { certificatesContract as contract } from './contract.ts';

export interface KeyFileOptions {
  readonly settings: () => HostSettings | null;
  readonly peers: Pick<Peers, 'self' | 'members' | 'leadership'>;
  readonly http: Pick<PeerClient, 'getJson' | 'postJson'>;
}

export interface KeyFiles {
  has(digest: string): boolean;
  read(digest: string): string | null;
  /** Stores the text here and on the hosts that answer, so that it outlives this one. Returns its digest. */
  share(text: string): Promise<string>;
  /** Gets a missing file from another host. Returns whether this host has it now. */
  fetch(digest: string): Promise<boolean>;
  /** Removes the other files. Returns false if some of them have to stay for now. */
  keepOnly(digests: readonly string[]): boolean;
  readonly routes: readonly Route[];
}

const digestPattern = /^[0-9a-f]{64}$/;
const timeoutMs = 3_000;
const maxBytes = 512 * 1024;
/** A file arrives before the record that names it. */
const unnamedMs = 3_600_000;

export function fileNameOf(digest: string): string {
  return `${digest}.pem`;
}

export function keyFiles({ settings, peers, http }: KeyFileOptions): KeyFiles {
  function pathOf(entry: Parameters<typeof routerPath>[1]): string {
    const host = settings();
    if (host === null) throw new Error('this host is not set up for apps (stellwerk setup)');
    return routerPath(host, entry);
  }

  function fileOf(digest: string): string {
    return join(pathOf('certificates'), fileNameOf(digest));
  }

  function has(digest: string): boolean {
    return settings() !== null && digestPattern.test(digest) && existsSync(fileOf(digest));
  }

  function read(digest: string): string | null {
    return has(digest) ? readFileSync(fileOf(digest), 'utf8') : null;
  }

  function write(text: string): void {
    const file = fileOf(digestOf(text));
    mkdirSync(pathOf('certificates'), { recursive: true, mode: 0o700 });
    replaceFile(file, text, { mode: 0o600, durable: true });
  }

  function others(): ReturnType<Peers['members']> {
    return peers.members().filter(({ liveness }) => liveness === 'alive');
  }

  async function fetch(digest: string, from = others()): Promise<boolean> {
    if (settings() === null || !digestPattern.test(digest)) return false;
    for (const { addr } of from) {
      if (has(digest)) break;
      const request = { addr, params: { digest }, timeoutMs, maxBytes };
      const answer = await askPeer(http, contract, 'GET /v1/peer/certificates/:digest', request).catch(() => null);
      if (answer !== null && digestOf(answer.pem) === digest) write(answer.pem);
    }
    return has(digest);
  }

  return {
    has,
    read,
    fetch,
    async share(text) {
      write(text);
      // The others fetch it: only the server of a request knows whether the connection is encrypted.
      const news = { digest: digestOf(text), from: peers.self.id };
      await askMembers(others(), {
        other: ({ addr }) =>
          askPeer(http, contract, 'POST /v1/peer/certificates', { addr, body: news, timeoutMs, maxBytes }),
      });
      return news.digest;
    },
    keepOnly(digests) {
      const folder = pathOf('certificates');
      const kept = new Set(digests.map(fileNameOf));
      const unused = (existsSync(folder) ? readdirSync(folder) : []).filter((name) => !kept.has(name));
      if (unused.length === 0) return true;
      // nginx could not start again without a file that its configuration names.
      const configuration = existsSync(pathOf('nginx.conf')) ? readFileSync(pathOf('nginx.conf'), 'utf8') : '';
      const old = unused.filter(
        (name) => !configuration.includes(name) && Date.now() - statSync(join(folder, name)).mtimeMs > unnamedMs,
      );
      for (const name of old) rmSync(join(folder, name));
      return old.length === unused.length;
    },
    routes: [
      route(contract, 'GET /v1/peer/certificates/:digest', ({ params, encrypted }) => {
        if (encrypted !== true) return problem(403, 'keys are sent only over TLS (--peer-tls)');
        const pem = read(params.digest);
        return pem === null ? problem(404, 'this host does not have the file') : json({ pem });
      }),
      route(contract, 'POST /v1/peer/certificates', async ({ body }) => {
        const sender = others().filter(({ id }) => id === body.from);
        return json({ stored: await fetch(body.digest, sender) });
      }),
    ],
  };
}

function digestOf(text: string): string {
  return createHash('sha256').update(text).digest('hex');
}
