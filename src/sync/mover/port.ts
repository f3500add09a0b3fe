import { randomBytes } from 'node:crypto';
import { createServer, type TLSSocket } from 'node:tls';
import { joinAddr } from '../../base/address.ts';
import { sharedKey, tlsServerOptions } from '../../http/peers/peer-tls.ts';
import type { ImageRef, MoverSettings } from '../protocols.ts';
import type { Ticket } from '../trust/ticket.ts';

const secretMs = 60_000;
const retryMs = 2_000;
/** Clients close unused connections earlier. */
const silentMs = 60_000;

/** The TLS port of the mover. The pre-shared key of a connection decides what it may do. */
export class Port {
  /** By address. */
  readonly problems = new Map<string, string>();
  readonly #keys: Map<string, { readonly psk: Buffer; readonly ticket: Ticket | null }>;

  /** `accept` gets the ticket of an uploader, or null for a peer. */
  constructor(
    { hosts, port, keys }: MoverSettings,
    accept: (socket: TLSSocket, ticket: Ticket | null) => void,
    onChange: () => void,
  ) {
    this.#keys = new Map(keys.map(sharedKey).map(({ identity, psk }) => [identity, { psk, ticket: null }]));
    const identities = new WeakMap<TLSSocket, string>();
    const pskCallback = (socket: TLSSocket, identity: string): Buffer | null => {
      // A client may offer several identities. Only the first counts, so it is clear which key was proven.
      if (!identities.has(socket)) identities.set(socket, identity);
      return identities.get(socket) === identity ? (this.#keys.get(identity)?.psk ?? null) : null;
    };
    for (const host of hosts) {
      const server = createServer({ ...tlsServerOptions([]), pskCallback }, (socket) => {
        const key = this.#keys.get(identities.get(socket) ?? '');
        socket.setNoDelay(true).setTimeout(silentMs, () => socket.destroy());
        if (key === undefined) socket.destroy();
        else accept(socket, key.ticket);
      });
      server.maxConnections = 4_000;
      server.on('tlsClientError', (_, socket) => socket.destroy());
      server.on('listening', () => this.problems.delete(host) && onChange());
      server.on('error', ({ code }: NodeJS.ErrnoException) => {
        if (server.listening) return;
        this.problems.set(
          host,
          `cannot listen on ${joinAddr(host, port)} (${code}); choose another port with --sync-port`,
        );
        onChange();
        setTimeout(() => server.listen(port, host), retryMs);
      });
      server.listen(port, host);
    }
  }

  hasInvited({ path, id }: ImageRef): boolean {
    return [...this.#keys.values()].some(({ ticket }) => ticket?.path === path && ticket.id === id);
  }

  /** Returns a short-lived secret in hex with which the uploader of this ticket can connect. */
  invite(ticket: Ticket): string {
    const secret = randomBytes(32);
    const { identity, psk } = sharedKey(secret);
    this.#keys.set(identity, { psk, ticket });
    setTimeout(() => this.#keys.delete(identity), secretMs);
    return secret.toString('hex');
  }
}
