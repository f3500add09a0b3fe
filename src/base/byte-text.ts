// File names need not be UTF-8. In a text of bytes, each character stands for one byte (latin1).

export function toBytes(text: string): string {
  return Buffer.from(text).toString('latin1');
}

export function fromBytes(bytes: string): string {
  return Buffer.from(bytes, 'latin1').toString();
}
