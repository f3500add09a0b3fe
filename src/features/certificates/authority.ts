import { isIP } from 'node:net';

/** `stellwerk setup` writes this into the host's settings. An agent without the setting orders nothing. */
export const publicAuthority = 'https://acme-v02.api.letsencrypt.org/directory';

export const noAuthority = 'no certificate authority is configured (stellwerk setup --acme URL HOST…)';

const privateNames =
  /^[^.]+$|(^|\.)(example\.(com|net|org)|example|test|invalid|localhost|local|localdomain|internal|lan|arpa|onion)$/;

export function isPublicAuthority(url: string): boolean {
  return /^https:\/\/[^/]+\.letsencrypt\.org\//.test(url);
}

/** Why the authority is not asked for this domain, which is then not looked up either. */
export function whyNotOrdered(domain: string, url: string | undefined, hasProvider = false): string | null {
  if (url === undefined) return noAuthority;
  if (isIP(domain) !== 0) return 'addresses need a certificate of your own';
  if (domain.startsWith('*') && !hasProvider)
    return `a wildcard needs a DNS provider (stellwerk acme dns PROVIDER '${domain}') or a certificate of your own`;
  return isPublicAuthority(url) && privateNames.test(domain) ? 'public authorities do not certify this name' : null;
}
