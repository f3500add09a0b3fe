import { spawn } from 'node:child_process';
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseStanzas, type Stanza, words } from './stanza.ts';

/** The content of a suite's Release file. */
export interface Release {
  readonly suite: string;
  readonly codename: string;
  readonly components: readonly string[];
  readonly architectures: readonly string[];
  /** Files can be fetched by checksum, which is safe during an update of the mirror. */
  readonly byHash: boolean;
  readonly validUntil: Date | null;
  /** Path below the suite → sum and size. */
  readonly files: ReadonlyMap<string, { readonly sha256: string; readonly size: number }>;
}

export function parseRelease(text: string): Release {
  const fields: Stanza = parseStanzas(text)[0] ?? new Map();
  const files = new Map<string, { sha256: string; size: number }>();
  for (const line of (fields.get('sha256') ?? '').split('\n')) {
    const [sha256, size, path] = words(line);
    if (path !== undefined && /^[0-9a-f]{64}$/.test(sha256 ?? '')) {
      files.set(path, { sha256: sha256 ?? '', size: Number(size) });
    }
  }
  const until = Date.parse(fields.get('valid-until') ?? '');
  return {
    suite: fields.get('suite') ?? '',
    codename: fields.get('codename') ?? '',
    components: words(fields.get('components')),
    architectures: words(fields.get('architectures')),
    byHash: fields.get('acquire-by-hash') === 'yes',
    validUntil: Number.isNaN(until) ? null : new Date(until),
    files,
  };
}

/** gpgv's status codes for rejected signatures (doc/DETAILS of GnuPG). */
const faults: Readonly<Record<string, string>> = {
  BADSIG: 'its signature does not fit its text',
  EXPKEYSIG: 'signed by a key that has expired',
  REVKEYSIG: 'signed by a key that was revoked',
  EXPSIG: 'its signature has expired',
};

/** Returns the signed text of an InRelease file. Throws unless a key in these keyrings signed it. */
export async function signedText(inRelease: Uint8Array, keyrings: readonly string[], subject: string): Promise<string> {
  const folder = mkdtempSync(join(tmpdir(), 'vagga-gpgv-'));
  try {
    const [signed, text] = [join(folder, 'InRelease'), join(folder, 'Release')];
    writeFileSync(signed, inRelease);
    const rings = keyrings.filter((file) => existsSync(file)).flatMap((file) => ['--keyring', file]);
    const status = await gpgv(['--homedir', folder, '--status-fd', '1', ...rings, '--output', text, signed]);
    // One good signature is enough, as other keys may be unknown or expired. A bad signature is always an error.
    const valid = /^\[GNUPG:\] GOODSIG /m.test(status) && !/^\[GNUPG:\] BADSIG /m.test(status);
    if (!valid) {
      const unknown = [...status.matchAll(/^\[GNUPG:\] NO_PUBKEY (\w+)/gm)].map(([, id]) => id);
      const why =
        unknown.length > 0
          ? `signed by ${unknown.join(', ')}, not found in any available keyring`
          : (Object.entries(faults).find(([word]) => status.includes(`[GNUPG:] ${word} `))?.[1] ?? 'not signed');
      throw new Error(`${subject}: ${why}`);
    }
    return readFileSync(text, 'utf8');
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

/** Returns the output of gpgv's status descriptor. The exit code adds no information. */
function gpgv(args: readonly string[]): Promise<string> {
  return new Promise((resolve, reject) => {
    const child = spawn('gpgv', args, { stdio: ['ignore', 'pipe', 'ignore'] });
    let status = '';
    child.stdout.setEncoding('utf8').on('data', (part: string) => {
      status += part;
    });
    child.on('error', (error: NodeJS.ErrnoException) =>
      reject(
        error.code === 'ENOENT'
          ? new Error('gpgv is not installed on this host; it checks signatures (apt-get install gpgv)')
          : error,
      ),
    );
    child.on('close', () => resolve(status));
  });
}
