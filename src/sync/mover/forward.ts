import type { Duplex } from 'node:stream';
import { Channel, type Handlers } from '../channel.ts';
import { connectMover } from '../connect.ts';
import { uploadMessages } from '../messages.ts';
import { maxLocalBytes, maxNetworkBytes, type Peer, type SourceProtocol, type UploadProtocol } from '../protocols.ts';
import type { Ticket } from '../trust/ticket.ts';
import type { Peers } from './peers.ts';

type Sender = Omit<SourceProtocol, 'offer'>;

const maxAsked = 3;
/** The peer may have to start its placer. The uploader gives up after 20 s of silence. */
const answerMs = 5_000;

/**
 * Connects an uploader with the first of these peers that takes its image. That peer has the earlier versions, so the
 * uploader sends only the changes. Resolves when the upload has ended, or with false if no peer takes it.
 */
export async function forwardUpload(
  socket: Duplex,
  ticket: Ticket,
  candidates: readonly Peer[],
  peers: Pick<Peers, 'at'>,
): Promise<boolean> {
  // Until a channel takes the socket, an error would end the thread.
  socket.on('error', () => {});
  for (const { addr } of candidates.slice(0, maxAsked)) {
    const invitation = await peers
      .at(addr, 'questions')
      .call('invite', { ticket: ticket.signed }, { timeoutMs: answerMs })
      .catch(() => null);
    if (socket.destroyed) return true;
    if (invitation === null) continue;
    await relay(socket, connectMover(addr, Buffer.from(invitation.secret, 'hex')));
    return true;
  }
  return false;
}

/** If the peer is lost, the uploader connects again. */
async function relay(fromUploader: Duplex, toPeer: Duplex): Promise<void> {
  const options = { messages: uploadMessages, maxBytes: maxNetworkBytes };
  const sender: Handlers<Sender> = {
    index: (request) => uploader.call('index', request, { maxBytes: maxLocalBytes }),
    piece: (request) => uploader.call('piece', request),
  };
  const peer = new Channel<UploadProtocol, Sender>(toPeer, sender, options);
  const uploader: Channel<Sender, UploadProtocol> = new Channel<Sender, UploadProtocol>(
    fromUploader,
    { progress: () => peer.call('progress', {}) },
    options,
  );
  await Promise.race([peer.closed, uploader.closed]);
  peer.close();
  uploader.close();
}
