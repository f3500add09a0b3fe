import type { Compression } from '../tar.ts';

/** The input of the image worker, sent to its process as JSON. All paths are host paths. */
export type ImageJob =
  /** Writes a tar archive of the root to stdout. */
  | { readonly kind: 'pack'; readonly root: string; readonly compression: Exclude<Compression, 'zstd'> }
  /** Creates the folder and unpacks the image into it. */
  | {
      readonly kind: 'unpack';
      /** A URL or a host path. */
      readonly source: string;
      readonly root: string;
      /** Proxies. */
      readonly environment: Readonly<Record<string, string>>;
    };
