import type { CertificateView } from '../../../apps/model/api.ts';
import { wildcardsOf } from '../../../apps/model/domain-names.ts';
import type { Records } from '../../../apps/model/records.ts';
import { type ReplyOf, type RequestTo, route } from '../../../http/implement.ts';
import { json, problem, type Route } from '../../../http/route.ts';
import { dropAdopted } from '../adopted.ts';
import { type Bundle, bundleOf } from '../bundle.ts';
import { readCatalog, setOwn, withIssued } from '../catalog.ts';
import { certificatesContract as contract } from '../contract.ts';
import { viewOf } from '../decide.ts';
import type { KeyFileOptions, KeyFiles } from '../key-files.ts';

interface RouteOptions extends Pick<KeyFileOptions, 'settings'> {
  readonly records: Records;
  readonly files: KeyFiles;
  readonly views: () => readonly CertificateView[];
  readonly nowMs: () => number;
}

export function certificateRoutes(options: RouteOptions): readonly Route[] {
  return [
    route(contract, 'GET /v1/certificates', () => json(options.views())),
    route(contract, 'POST /v1/certificates', (request) => change(request, options)),
  ];
}

async function change(
  { body }: RequestTo<typeof contract, 'POST /v1/certificates'>,
  { settings, records, files, nowMs }: RouteOptions,
): Promise<ReplyOf<typeof contract, 'POST /v1/certificates'>> {
  const { domain } = body;
  const before = readCatalog(records).own.get(domain);
  // One from another site would hide the change. It has the name of its domain, even if it is a wildcard.
  const dropCovered = (): Promise<boolean> =>
    dropAdopted(
      records,
      (each) => each.source === 'own' && [each.domain, wildcardsOf(each.domain)[0]].includes(domain),
    );
  if (body.remove === true) {
    if (!(await dropCovered()) && before === undefined) return problem(404, `no certificate was added for ${domain}`);
    if (before !== undefined) await setOwn(records, domain, null);
    return json({ removed: domain });
  }
  if (settings() === null) return problem(409, 'this host is not set up for apps (stellwerk setup)');
  let bundle: Bundle;
  try {
    bundle = bundleOf(domain, body.certificate, body.key, nowMs());
  } catch (error) {
    return problem(400, (error as Error).message);
  }
  const { pem, ...life } = bundle;
  const entry = withIssued(domain, { digest: await files.share(pem), ...life }, before);
  await setOwn(records, domain, entry);
  await dropCovered();
  return json(viewOf({ domain, source: 'own', entry }, null, nowMs()));
}
