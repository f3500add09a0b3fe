import type { CertificateView } from '../../apps/model/api.ts';
import { readTextFile } from '../../base/text-file.ts';
import { accepted } from '../../client/agent.ts';
import { exits } from '../../client/exits.ts';
import type { Session } from '../remote/session.ts';
import { certificateText } from './status-text.ts';

const path = '/v1/certificates';
/** The agent tells the other hosts before it answers. */
const timeoutMs = 30_000;

export async function listCertificates({ cluster, print }: Session, domain: string | undefined): Promise<number> {
  const all = accepted(await cluster.get(path)) as readonly CertificateView[];
  const found = all.filter((each) => domain === undefined || each.domain === domain);
  if (found.length === 0 && domain !== undefined) throw new Error(`there is no certificate for ${domain}`);
  if (found.length === 0) process.stderr.write('There are no certificates.\n');
  for (const each of found) print(each, certificateText(each));
  return exits.fine;
}

export async function installCertificate(
  { cluster, print }: Session,
  domain: string,
  certificateFile: string,
  keyFile: string,
): Promise<number> {
  const body = { domain, certificate: readTextFile(certificateFile), key: readTextFile(keyFile) };
  const view = accepted(await cluster.post(path, body, { timeoutMs })) as CertificateView;
  print(view, certificateText(view), 'The routers load it within about 10 s.');
  return exits.fine;
}

export async function removeCertificate({ cluster, print }: Session, domain: string): Promise<number> {
  accepted(await cluster.post(path, { domain, remove: true }, { timeoutMs }));
  print({ domain, removed: true }, `Your certificate for ${domain} is removed.`);
  return exits.fine;
}
