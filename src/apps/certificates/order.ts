// The work of the leader. It is loaded when the first certificate is due.
import { readFileSync } from 'node:fs';
import pLimit from 'p-limit';
import { redactCredentials } from '../../base/credentials.ts';
import { type AcmeClient, type AcmeOptions, AcmeRefusal, acmeClient } from './acme.ts';
import { bundleOf } from './bundle.ts';
import { type Entry, withIssued } from './catalog.ts';
import { retryDelayMs } from './decide.ts';
import type { KeyFiles } from './key-files.ts';
import { type SelfCheck, whyNotOurs } from './self-check.ts';
import { newKey } from './signing-request.ts';

export interface Ordering extends Omit<AcmeOptions, 'roots'> {
  readonly rootsFile: string | undefined;
  readonly check: Omit<SelfCheck, 'thumbprint'>;
  readonly files: KeyFiles;
  readonly save: (entry: Entry) => Promise<void>;
  readonly nowMs: () => number;
  readonly log: (line: string) => void;
}

/** Lookups use the four threads that the agent also needs for files. */
const checksAtOnce = 2;
/** Keeps the entry within the size of a shared record. */
const longestText = 600;

/** Returns the domains that do not lead to this cluster. */
export async function orderAll(entries: readonly Entry[], ordering: Ordering): Promise<readonly string[]> {
  const { rootsFile, account, save } = ordering;
  const check = { ...ordering.check, thumbprint: account.thumbprint };
  const obstacles = await pLimit(checksAtOnce).map(entries, ({ domain }) => whyNotOurs(domain, check));
  let client: Promise<AcmeClient> | undefined;
  const connect = (): Promise<AcmeClient> => {
    client ??= acmeClient({ ...ordering, roots: rootsFile && readFileSync(rootsFile, 'utf8') });
    return client;
  };
  const renewed: Entry[] = [];
  for (const [index, entry] of entries.entries()) {
    if (!ordering.mayContinue()) break;
    const text = obstacles[index]?.slice(0, longestText);
    if (text === undefined) {
      const next = await orderOne(entry, connect, ordering);
      if (entry.issued !== undefined && next.failure === undefined) renewed.push(next);
      else await save(next);
    } else if (text !== entry.failure?.text) {
      await save({ ...entry, failure: { count: 0, retryAt: 0, ...entry.failure, text } });
    }
  }
  // Renewals are published together, so that they cause one reload.
  await Promise.all(renewed.map(save));
  return entries.filter((_, index) => obstacles[index] !== null).map(({ domain }) => domain);
}

async function orderOne(entry: Entry, connect: () => Promise<AcmeClient>, ordering: Ordering): Promise<Entry> {
  const { files, save, nowMs, log } = ordering;
  const { order: begun, ...withoutOrder } = entry;
  const { domain } = entry;
  let order = begun;
  try {
    const client = await connect();
    let key = order !== undefined && (await files.fetch(order.key)) ? files.read(order.key) : null;
    if (order === undefined || key === null) {
      key = newKey();
      order = { key: await files.share(key), url: await client.newOrder(domain) };
      await save({ ...entry, order });
    }
    const chain = await client.complete(order.url, domain, key);
    order = undefined;
    const { pem, ...life } = bundleOf(domain, chain, key, nowMs());
    return withIssued(domain, { digest: await files.share(pem), ...life }, entry);
  } catch (error) {
    const text = `the order failed: ${redactCredentials((error as Error).message)}`.slice(0, longestText);
    log(`certificate for ${domain}: ${text}`);
    const count = (entry.failure?.count ?? 0) + 1;
    const failed = { ...withoutOrder, failure: { text, count, retryAt: nowMs() + retryDelayMs(count) } };
    // An order gets one more attempt. It may belong to an authority that is no longer configured.
    return order === undefined || order === begun || error instanceof AcmeRefusal ? failed : { ...failed, order };
  }
}
