import { lookup } from 'node:dns/promises';
import type { Duplex } from 'node:stream';
import { hostOf, joinAddr } from '../../base/address.ts';
import { parse, tryParse } from '../../base/schema.ts';
import { agentClient, errorOf } from '../../client/agent.ts';
import { ask } from '../../client/call.ts';
import { sshStream } from '../../client/ssh.ts';
import { agentUrl, isSshTarget, urlOf } from '../../client/target.ts';
import { giveBack } from '../buffers.ts';
import { Channel, type Handlers, type ProtocolOf } from '../channel.ts';
import { connectMover } from '../connect.ts';
import { gateMessages, greeting, invitation, syncRefusal, uploadMessages } from '../messages.ts';
import { maxLocalBytes, maxNetworkBytes, type UploadProtocol } from '../protocols.ts';
import type { SenderProtocol } from './sender.ts';

/** What an uploader asks of one node, directly or through `stellwerk receive`. */
export type GateProtocol = Pick<ProtocolOf<typeof gateMessages>, 'cluster' | 'submit' | 'progress'>;

export type Gate = {
  readonly [M in keyof GateProtocol]: (request: GateProtocol[M][0]) => Promise<GateProtocol[M][1]>;
} & { close(): void };

const gateOptions = { messages: gateMessages, maxBytes: maxNetworkBytes };

/** Replaces each name by all its addresses. A name that does not resolve stays, and fails when it is tried. Throws a UsageError. */
export async function resolveTargets(targets: readonly string[]): Promise<readonly string[]> {
  const all = targets.map(async (target) => {
    if (isSshTarget(target)) return [target];
    const url = new URL(urlOf(target));
    const host = hostOf(url.host) ?? '';
    const found = await lookup(host, { all: true }).catch(() => [{ address: host }]);
    return found.map(({ address }) => joinAddr(address, Number(url.port || 80)));
  });
  return [...new Set((await Promise.all(all)).flat())];
}

export function openGate(target: string, sender: Handlers<SenderProtocol>): Gate {
  return isSshTarget(target) ? streamGate(sshStream(target), sender) : directGate(target, sender, null);
}

/** `as`: only the key with this name is accepted. */
function directGate(addr: string, sender: Handlers<SenderProtocol>, as: string | null): Gate {
  const agent = agentClient(agentUrl(addr), null);
  let channel: Channel<UploadProtocol, SenderProtocol> | null = null;
  return {
    async cluster() {
      const reply = await ask(agent, 'GET /v1/sync/ticket', { query: { as: as ?? undefined }, timeoutMs: 5_000 });
      // Any program may listen at this address.
      const found = tryParse(greeting, reply.value);
      if (found === undefined) throw new Error(`it does not accept uploads: ${errorOf(reply)}`);
      return found;
    },
    async submit({ ticket }) {
      const reply = await ask(agent, 'POST /v1/sync/ticket', { body: { ticket, as }, timeoutMs: 30_000 });
      if (reply.status >= 500) throw new Error(errorOf(reply));
      if (!reply.ok) return parse(syncRefusal, { error: errorOf(reply), ...reply.refusal, kind: 'refused' });
      const admission = parse(invitation, reply.value);
      channel?.close();
      const socket = connectMover(joinAddr(hostOf(addr) ?? '', admission.port), Buffer.from(admission.secret, 'hex'));
      const opened = new Channel<UploadProtocol, SenderProtocol>(socket, sender, {
        messages: uploadMessages,
        maxBytes: maxNetworkBytes,
      });
      // A request may wait for minutes behind pieces on a slow link, so only silence in both directions is a failure.
      socket.setTimeout(20_000, () => opened.close(new Error(`no traffic on port ${admission.port} for 20 s`)));
      channel = opened;
      return { kind: 'accepted', signer: admission.signer };
    },
    progress: () => channel?.call('progress', {}) ?? Promise.reject(new Error('no ticket was accepted')),
    close: () => channel?.close(),
  };
}

/** A gate whose other end is `relay`. */
export function streamGate(stream: Duplex, sender: Handlers<SenderProtocol>): Gate {
  const channel = new Channel<GateProtocol, SenderProtocol>(stream, sender, gateOptions);
  return {
    cluster: () => channel.call('cluster', {}),
    submit: (request) => channel.call('submit', request),
    progress: () => channel.call('progress', {}),
    close: () => channel.close(),
  };
}

/** The other end of `streamGate`: connects the stream to the agent at `addr` until the stream ends. */
export async function relay(stream: Duplex, addr: string, as: string | null): Promise<void> {
  const sender: Handlers<SenderProtocol> = {
    index: (request) => channel.call('index', request, { maxBytes: maxLocalBytes }),
    async piece(request, sent) {
      const reply = await channel.call('piece', request);
      void sent.then(() => giveBack(reply.data));
      return reply;
    },
  };
  const { close, ...handlers } = directGate(addr, sender, as);
  const channel: Channel<SenderProtocol, GateProtocol> = new Channel<SenderProtocol, GateProtocol>(
    stream,
    handlers,
    gateOptions,
  );
  await channel.closed;
  close();
}
