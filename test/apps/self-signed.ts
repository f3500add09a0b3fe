import { execFileSync } from 'node:child_process';

/** `name` is `DNS:shop.test` or `IP:127.0.0.1`. Valid for two days; with `rsaBits` for a key of RSA. */
export function selfSigned(name: string, rsaBits?: number): { readonly certificate: string; readonly key: string } {
  const kind = rsaBits === undefined ? 'ec -pkeyopt ec_paramgen_curve:P-256' : `rsa:${rsaBits}`;
  const words = `req -x509 -nodes -days 2 -subj /O=test -keyout - -newkey ${kind} -addext subjectAltName=${name}`;
  const text = execFileSync('openssl', words.split(' '), { encoding: 'utf8', stdio: 'pipe' });
  const start = text.indexOf('-----BEGIN CERTIFICATE');
  return { key: text.slice(0, start), certificate: text.slice(start) };
}
