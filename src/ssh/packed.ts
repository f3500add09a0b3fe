/** Reads length-prefixed strings (RFC 4251, section 5). Reads return null if the input is truncated. */
export class Packed {
  private at = 0;
  private readonly bytes: Buffer;
  constructor(bytes: Buffer) {
    this.bytes = bytes;
  }
  uint32(): number | null {
    if (this.at + 4 > this.bytes.length) return null;
    this.at += 4;
    return this.bytes.readUInt32BE(this.at - 4);
  }
  string(): Buffer | null {
    const length = this.uint32();
    if (length === null || this.at + length > this.bytes.length) return null;
    this.at += length;
    return this.bytes.subarray(this.at - length, this.at);
  }
  skip(text: string): boolean {
    const found = this.bytes.subarray(this.at, this.at + text.length).equals(Buffer.from(text, 'latin1'));
    this.at += text.length;
    return found;
  }
}

/** Strings with their lengths, as in the formats of OpenSSH. */
export function pack(...fields: readonly (string | Uint8Array)[]): Buffer {
  return Buffer.concat(
    fields.flatMap((field) => {
      const length = Buffer.alloc(4);
      length.writeUInt32BE(field.length);
      return [length, Buffer.from(field)];
    }),
  );
}
