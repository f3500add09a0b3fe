/** The format of a reply. */
export type Format = 'json' | 'pretty' | 'cbor' | 'gron';
