// Compares what the sites of an app get. No site knows that of another.
import { type AcmeView, acmePath } from '../../certificates/acme-api.ts';
import { keptImagesOf } from '../../changes/contents.ts';
import type { Release } from '../../model/release.ts';
import { appView } from '../cluster/requests.ts';
import type { Session } from '../session.ts';

interface SiteRelease {
  readonly session: Session;
  readonly release: Release;
}

export function imageDoubts([first, ...others]: readonly SiteRelease[]): readonly string[] {
  const imagesOf = ({ release }: SiteRelease): string => [...keptImagesOf(release)].sort().join();
  return others
    .filter((each) => first !== undefined && imagesOf(each) !== imagesOf(first))
    .map(
      ({ session: { sites } }) =>
        `${sites?.here} gets other images than ${sites?.names[0]}. The causes are another architecture, "pull: missing", or a file or tag that has just changed.`,
    );
}

/** Each site salts its hashes, so only the names can be compared. */
export function secretDoubts(all: readonly SiteRelease[]): readonly string[] {
  const names = [...new Set(all.flatMap(({ release }) => Object.keys(release.secrets)))];
  return all.flatMap(({ session: { app, sites }, release }) =>
    names
      .filter((name) => !Object.hasOwn(release.secrets, name))
      .map(
        (name) =>
          `${sites?.here} lacks a secret that another site has. Set it:  stellwerk secrets set ${app} ${name} --to ${sites?.here}`,
      ),
  );
}

/** A new site has no serving release whose values it could keep. */
export function variableDoubts(all: readonly SiteRelease[]): readonly string[] {
  const sealedIn = ({ processes }: Release): readonly string[] =>
    Object.values(processes).flatMap(({ sealed = {} }) => Object.keys(sealed));
  const names = [...new Set(all.flatMap(({ release }) => sealedIn(release)))];
  return all.flatMap(({ session: { sites }, release }) => {
    const lacking = names.filter((name) => !sealedIn(release).includes(name) && !Object.hasOwn(release.secrets, name));
    return lacking.length === 0
      ? []
      : `${sites?.here} lacks the values of ${lacking.join(', ')} that another site has. Deploy from a checkout with the env files.`;
  });
}

/** The authority would send the challenge of one site to the routers of another. */
export async function certificateWarnings(all: readonly SiteRelease[]): Promise<readonly string[]> {
  const found = await Promise.all(
    all.map(async ({ session: { app, cluster, sites } }) => {
      const [view, reply] = await Promise.all([appView(cluster, app, ''), cluster.get(acmePath)]);
      const acme = reply.status === 200 ? (reply.value as AcmeView) : null;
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
          `${site} proves ${name} by HTTP, which fails while that name also leads to another site. Use DNS instead, and repeat the names that the provider already has:  stellwerk acme dns PROVIDER ${name} --credentials FILE --to ${site}`,
      ),
  );
}
