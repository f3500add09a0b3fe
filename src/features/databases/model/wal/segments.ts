// The files of PostgreSQL's write-ahead log. A position is an LSN: the number of bytes since the beginning of the log.

export const walFolder = 'pg_wal';
export const pageBytes = 8192;
export const [shortHeaderBytes, longHeaderBytes] = [24, 40];

/** Positions are comparable only within one such log. */
export interface LogIdentity {
  /** The system identifier that initdb has chosen, in decimal digits. */
  readonly system: string;
  readonly timeline: number;
  readonly segmentBytes: number;
}

export function isSameLog(a: LogIdentity, b: LogIdentity): boolean {
  return a.system === b.system && a.timeline === b.timeline && a.segmentBytes === b.segmentBytes;
}

export function isSegmentSize(bytes: number): boolean {
  return bytes >= 2 ** 20 && bytes <= 2 ** 30 && Number.isInteger(Math.log2(bytes));
}

export function segmentAt(position: number, { segmentBytes }: LogIdentity): number {
  return Math.floor(position / segmentBytes);
}

export function segmentName(number: number, { timeline, segmentBytes }: LogIdentity): string {
  const perPrefix = 2 ** 32 / segmentBytes;
  const parts = [timeline, Math.floor(number / perPrefix), number % perPrefix];
  return parts.map((part) => part.toString(16).toUpperCase().padStart(8, '0')).join('');
}

/** Null: it is no segment of this timeline. */
export function segmentNamed(name: string, { timeline, segmentBytes }: LogIdentity): number | null {
  const [own, high = 0, low = 0] = /^[0-9A-F]{24}$/.test(name)
    ? [0, 8, 16].map((at) => Number.parseInt(name.slice(at, at + 8), 16))
    : [];
  return own === timeline ? high * (2 ** 32 / segmentBytes) + low : null;
}

/** The position for which the page at this offset was written. A recycled file has earlier ones than its name says. */
export function pageAddress(bytes: Buffer, offset: number): number {
  return offset + shortHeaderBytes > bytes.length ? 0 : positionIn(bytes, offset + 8);
}

export function positionIn(bytes: Buffer, offset: number): number {
  return bytes.readUInt32LE(offset + 4) * 2 ** 32 + bytes.readUInt32LE(offset);
}

/** The log and the number of the segment that begins with these bytes. Null: it has never been written. */
export function headOf(bytes: Buffer): (Omit<LogIdentity, 'timeline'> & { readonly number: number }) | null {
  if (bytes.length < longHeaderBytes || bytes.readUInt32LE(36) !== pageBytes) return null;
  const segmentBytes = bytes.readUInt32LE(32);
  const number = pageAddress(bytes, 0) / segmentBytes;
  if (!isSegmentSize(segmentBytes) || !Number.isSafeInteger(number)) return null;
  return { system: `${bytes.readBigUInt64LE(24)}`, segmentBytes, number };
}

/** As PostgreSQL prints it: `0/1A2B3C8`. */
export function positionText(position: number): string {
  return [Math.floor(position / 2 ** 32), position % 2 ** 32].map((part) => part.toString(16).toUpperCase()).join('/');
}

export function parsePosition(text: string): number {
  const [high = Number.NaN, low = Number.NaN] = text.split('/').map((part) => Number.parseInt(part, 16));
  return high * 2 ** 32 + low;
}
