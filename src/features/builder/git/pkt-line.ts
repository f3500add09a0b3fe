// The framing of git's protocol: gitprotocol-common(5).

export const zeroId = '0'.repeat(40);
export const flushPacket = Buffer.from('0000');

const headBytes = 4;
const maxPacketBytes = 65_520;

export function packet(data: string | Buffer): Buffer {
  const bytes = Buffer.from(data);
  return Buffer.concat([Buffer.from((bytes.length + headBytes).toString(16).padStart(headBytes, '0')), bytes]);
}

/** Lines, and the flush packet that ends them. */
export function section(lines: readonly string[]): Buffer {
  return Buffer.concat([...lines.map((line) => packet(`${line}\n`)), flushPacket]);
}

/** Band 1 has the protocol, and band 2 text for the user. Without data, the packet only keeps the connection alive. */
export function onBand(band: 1 | 2, data: Buffer): Buffer {
  const room = maxPacketBytes - headBytes - 1;
  const packets = Array.from({ length: Math.max(1, Math.ceil(data.length / room)) }, (_, index) =>
    packet(Buffer.concat([Buffer.of(band), data.subarray(index * room, (index + 1) * room)])),
  );
  return Buffer.concat(packets);
}

/** The lines up to the first flush packet, and the bytes after it. Null: that packet is still missing. */
export function readSection(bytes: Buffer): { readonly lines: readonly string[]; readonly rest: Buffer } | null {
  const lines: string[] = [];
  for (let at = 0; at + headBytes <= bytes.length;) {
    const head = bytes.toString('latin1', at, at + headBytes);
    if (head === '0000') return { lines, rest: bytes.subarray(at + headBytes) };
    const length = /^[0-9a-f]{4}$/i.test(head) ? Number.parseInt(head, 16) : 0;
    if (length < headBytes) throw new Error('the input is not the protocol of git');
    if (at + length > bytes.length) break;
    lines.push(bytes.toString('utf8', at + headBytes, at + length).replace(/\n$/, ''));
    at += length;
  }
  return null;
}
