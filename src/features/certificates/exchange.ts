// Hands the certificates of an app to its standby in another site.
import pLimit from 'p-limit';
import type { Records } from '../../apps/model/records.ts';
import { dropAdopted, readAdopted, setAdopted } from './adopted.ts';
import { bundleOf } from './bundle.ts';
import type { Source } from './catalog.ts';
import type { Choice } from './decide.ts';
import type { KeyFiles } from './key-files.ts';

export interface GivenCertificate {
  readonly domain: string;
  readonly source: Source;
  /** With its key. Null: the standby keeps the one that it has. */
  readonly pem: string | null;
}

export interface CertificateExchange {
  /** The valid certificates that these domains use. `digest` is null while this host lacks the file. */
  chosen(
    domains: readonly string[],
  ): readonly { readonly domain: string; readonly source: Source; readonly digest: string | null }[];
  read(digest: string): string | null;
  /** Replaces all that this site has adopted for the app. */
  adopt(app: string, given: readonly GivenCertificate[]): Promise<void>;
}

export interface ExchangeOptions {
  readonly records: Records;
  readonly files: KeyFiles;
  readonly choices: () => readonly Choice[];
  readonly nowMs: () => number;
}

export function certificateExchange({ records, files, choices, nowMs }: ExchangeOptions): CertificateExchange {
  const inTurn = pLimit(1);

  async function adopt(app: string, given: readonly GivenCertificate[]): Promise<void> {
    await dropAdopted(records, (each) => each.app === app && !given.some(({ domain }) => domain === each.domain));
    for (const { domain, source, pem: text } of given) {
      if (text === null) continue;
      const { pem, ...life } = bundleOf(domain, text, text, nowMs());
      const before = readAdopted(records).find((each) => each.app === app && each.domain === domain);
      if (before?.source === source && files.read(before.issued.digest) === pem) continue;
      const issued = { digest: await files.share(pem), ...life };
      await setAdopted(records, { app, domain, source, issued, ...(before && { previous: before.issued.digest }) });
    }
  }

  return {
    chosen: (domains) =>
      choices().flatMap(({ domain, source, entry }) => {
        const { digest = '', notAfter = 0 } = entry?.issued ?? {};
        const isUsed = domains.includes(domain) && notAfter > nowMs();
        return isUsed ? { domain, source, digest: files.has(digest) ? digest : null } : [];
      }),
    read: files.read,
    adopt: (app, given) => inTurn(() => adopt(app, given)),
  };
}
