/** The package has no types. It encodes single blocks of the snappy format, without framing. */
declare module 'snappyjs' {
  export function compress(bytes: Uint8Array): Uint8Array;
  export function uncompress(bytes: Uint8Array, maxBytes?: number): Uint8Array;
}
