// The numbers at the start of a frame of zstd (RFC 8878), in little-endian order. The web UI uses them too.

const frameMagic = 0xfd2fb528;

/** Such a frame has no content. Each file of pzstd begins with one. */
export function isSkippable(magic: number): boolean {
  return magic >>> 4 === 0x184d2a5;
}

export function isZstd(start: Uint8Array): boolean {
  if (start.length < 4) return false;
  const magic = new DataView(start.buffer, start.byteOffset).getUint32(0, true);
  return magic === frameMagic || isSkippable(magic);
}
