// Compares what the sites of an app get. No site knows that of another.

import { ask } from '../../../client/call.ts';
import { keptImagesOf } from '../../model/contents.ts';
import type { Release } from '../../model/release.ts';
import type { Candidate } from '../candidate.ts';
import { appView } from '../cluster/requests.ts';
import type { Findings } from './finding.ts';
import { findings } from './finding.ts';

export function unequalImages([first, ...others]: readonly Candidate[]): Findings {
  const imagesOf = ({ release }: Candidate): string => [...keptImagesOf(release)].sort().join();
  const texts = others
    .filter((each) => first !== undefined && imagesOf(each) !== imagesOf(first))
    .map(
      ({ session: { sites } }) =>
        `${sites?.here} gets other images than ${sites?.names[0]}. The causes are another architecture, "pull: missing", or a file or tag that has just changed.`,
    );
  return findings('doubt', 'site-images', texts);
}

/** Each site salts its hashes, so only the names can be compared. */
export function unequalSecrets(all: readonly Candidate[]): Findings {
  const names = [...new Set(all.flatMap(({ release }) => Object.keys(release.secrets)))];
  const texts = all.flatMap(({ session: { app, sites }, release }) =>
    names
      .filter((name) => !Object.hasOwn(release.secrets, name))
      .map(
        (name) =>
          `${sites?.here} lacks a secret that another site has. Set it:  stellwerk secrets set ${app} ${name} --to ${sites?.here}`,
      ),
  );
  return findings('doubt', 'site-secrets', texts);
}

/** A new site has no serving release whose values it could keep. */
export function unequalVariables(all: readonly Candidate[]): Findings {
  const sealedIn = ({ processes }: Release): readonly string[] =>
    Object.values(processes).flatMap(({ sealed = {} }) => Object.keys(sealed));
  const names = [...new Set(all.flatMap(({ release }) => sealedIn(release)))];
  const texts = all.flatMap(({ session: { sites }, release }) => {
    const lacking = names.filter((name) => !sealedIn(release).includes(name) && !Object.hasOwn(release.secrets, name));
    return lacking.length === 0
      ? []
      : `${sites?.here} lacks the values of ${lacking.join(', ')} that another site has. Deploy from a checkout with the env files.`;
  });
  return findings('doubt', 'site-variables', texts);
}

/** The authority would send the challenge of one site to the routers of another. */
export async function certificateWarnings(all: readonly Candidate[]): Promise<readonly string[]> {
  const found = await Promise.all(
    all.map(async ({ session: { app, cluster, sites } }) => {
      const [view, reply] = await Promise.all([appView(cluster, app, ''), ask(cluster, 'GET /v1/acme')]);
      const acme = reply.ok ? reply.value : null;
      const byHttp = acme?.authority ? acme.certificates.filter(({ provider }) => provider === null) : [];
      return { site: sites?.here, domains: view?.certificates.map(({ domain }) => domain) ?? [], byHttp };
    }),
    // The deployment has succeeded, whatever happens here.
  ).catch(() => []);
  return found.flatMap(({ site, domains, byHttp }) =>
    domains
      .filter((name) => byHttp.some(({ domain }) => domain === name))
      .filter((name) => found.some((other) => other.site !== site && other.domains.includes(name)))
      .map(
        (name) =>
          `${site} proves ${name} by HTTP, which fails while that name also points to another site. Use DNS instead, and repeat the names that the provider already has:  stellwerk acme dns PROVIDER ${name} --credentials FILE --to ${site}`,
      ),
  );
}
