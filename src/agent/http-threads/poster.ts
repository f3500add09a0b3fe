import type { Post } from './owner.ts';
import type { Port } from './protocol.ts';

/**
 * Sends an owner's messages. Memory that native code allocated, or that its owner still uses, cannot be transferred and
 * is copied.
 */
export function poster(port: Port): Post {
  return (message, transfer = []) => {
    try {
      port.postMessage(message, transfer);
    } catch (error) {
      if (transfer.length === 0) throw error;
      port.postMessage(message);
    }
  };
}
