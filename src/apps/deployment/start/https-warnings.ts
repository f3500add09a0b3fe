// Finds the settings of a project that break it on an address without a certificate. A readiness check cannot see this.
import type { AppView } from '../../model/api.ts';
import { type Files, placesOf } from '../../project/starter/files.ts';

/** Also applies to projects with their own Dockerfile, because Rails generates one. */
export function httpsWarnings(
  files: Files,
  { urls, certificates }: Pick<AppView, 'urls' | 'certificates'>,
): readonly string[] {
  const isOrdered = certificates.some(({ notAfter, problem }) => notAfter === null && problem === null);
  if (isOrdered || urls.length === 0 || urls.some((url) => url.startsWith('https:'))) return [];
  const places = placesOf(files, 'config/environments/production.rb', /^\s*config\.(?:assume|force)_ssl *= *true\b/);
  if (places.length === 0) return [];
  return [
    `Rails expects HTTPS, but ${urls[0]} has no certificate, so forms and redirects fail. ` +
      `Get a certificate, or change true to false in ${places.join(' and ')}. ` +
      'Behind a proxy that ends TLS, nothing needs to change.',
  ];
}
