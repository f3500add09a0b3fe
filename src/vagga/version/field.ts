/** A field that is hashed into a version. The order of the fields matters. */
export type Field =
  | { readonly kind: 'command'; readonly at: Place }
  | {
      readonly kind: 'value';
      readonly at: Place;
      readonly key: string;
      readonly value: string;
      /** The project file that the value comes from; null for vagga.yaml. Not hashed. */
      readonly file: string | null;
    }
  | { readonly kind: 'list'; readonly at: Place; readonly key: string; readonly values: readonly string[] }
  /** Only the content of a file, such as a lock file. */
  | {
      readonly kind: 'content';
      readonly at: Place;
      readonly name: string;
      readonly size: number;
      readonly digest: string;
    }
  /** One entry of a file list, if details were requested. */
  | {
      readonly kind: 'file';
      readonly at: Place;
      readonly name: string;
      /** mode, uid, gid, is_executable, symlink: as they were hashed. */
      readonly attributes: Readonly<Record<string, string>>;
      readonly size: number;
      /** BLAKE2b-256 in hex, as `b2sum -l 256` prints it; null for folders and symbolic links. */
      readonly digest: string | null;
    }
  /** A whole file list, if no details were requested. */
  | {
      readonly kind: 'files';
      readonly at: Place;
      readonly name: string;
      readonly entries: number;
      readonly bytes: number;
    };

export interface Place {
  /** The zero-based index in the setup, such as `2.0` for an inherited step. Empty for the container's own keys. */
  readonly step: string;
  /** The step's tag without `!`; empty for the container's own keys. */
  readonly command: string;
}

/** Formats a field as one line for display and debugging. */
export function formatField(field: Field): string {
  const where = field.at.step === '' ? '' : `${field.at.step} !${field.at.command} `;
  switch (field.kind) {
    case 'command':
      return where.trimEnd();
    case 'value':
      return `${where}${field.key}: ${JSON.stringify(field.value)}`;
    case 'list':
      return `${where}${field.key}: ${JSON.stringify(field.values)}`;
    case 'content':
      return `${where}${field.name}: ${field.size} bytes ${field.digest}`;
    case 'file': {
      const attributes = Object.entries(field.attributes).map(([key, value]) => ` ${key}=${value}`);
      return `${where}${field.name}${attributes.join('')}${field.digest === null ? '' : ` ${field.size} bytes ${field.digest}`}`;
    }
    case 'files':
      return `${where}${field.name}: ${field.entries} entries, ${field.bytes} bytes`;
    default: {
      const unknown: never = field;
      return unknown;
    }
  }
}
