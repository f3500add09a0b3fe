import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { readTextFile } from '../../base/text-file.ts';

/** containers-auth.json(5), which is also the format of Docker's config.json. */
interface AuthFile {
  readonly auths?: Readonly<
    Record<string, { readonly auth?: string; readonly username?: string; readonly password?: string }>
  >;
  readonly credHelpers?: Readonly<Record<string, string>>;
  readonly credsStore?: string;
}

export interface Login {
  /** The value of the Authorization header. */
  readonly header: string;
  /** For messages. */
  readonly origin: string;
}

/** Docker stores the login of its default registry under this key. */
const hubKey = 'https://index.docker.io/v1/';

/** Finds what `docker login`, `podman login` or `skopeo login` has stored for a repository. */
export function findLogin(host: string, repository: string, env: NodeJS.ProcessEnv): Login | null {
  const below = (folder: string | undefined, path: string): string | undefined => folder && join(folder, path);
  const files = [
    env.REGISTRY_AUTH_FILE,
    below(env.XDG_RUNTIME_DIR, 'containers/auth.json'),
    below(env.XDG_CONFIG_HOME || below(env.HOME, '.config'), 'containers/auth.json'),
    below(env.DOCKER_CONFIG || below(env.HOME, '.docker'), 'config.json'),
  ];
  for (const file of files) {
    const pair = file && existsSync(file) && pairIn(parse(readTextFile(file), file), scopeOf(host), repository, env);
    if (pair) return { header: `Basic ${Buffer.from(pair).toString('base64')}`, origin: file };
  }
  return null;
}

function parse<T>(text: string, origin: string): T {
  try {
    return (JSON.parse(text) ?? {}) as T;
  } catch {
    // The parser's message would quote the text, which contains passwords.
    throw new Error(`${origin}: not valid JSON`);
  }
}

/** HOST or HOST/NAMESPACE. The path of a key that is a URL is not a namespace. */
function scopeOf(key: string): string {
  return key.replace(/^https?:\/\/([^/]*).*$/, '$1').replace(/^(?:index|registry-1)\.(?=docker\.io(?:\/|$))/, '');
}

/** Returns USER:PASSWORD. */
function pairIn(file: AuthFile, host: string, repository: string, env: NodeJS.ProcessEnv): string | null {
  const [key, entry] =
    Object.entries(file.auths ?? {})
      .filter(([each]) => `${host}/${repository}/`.startsWith(`${scopeOf(each)}/`))
      .sort(([a], [b]) => scopeOf(b).length - scopeOf(a).length)[0] ?? [];
  const own = Object.entries(file.credHelpers ?? {}).find(([each]) => scopeOf(each) === host)?.[1];
  const helper = own ?? (key === undefined ? undefined : file.credsStore);
  const stored = helper && askHelper(`docker-credential-${helper}`, host === scopeOf(hubKey) ? hubKey : host, env);
  if (stored) return stored;
  if (entry?.auth) return Buffer.from(entry.auth, 'base64').toString();
  return entry?.username ? `${entry.username}:${entry.password ?? ''}` : null;
}

/** A helper that fails is not an error, because a public image needs no login. */
function askHelper(program: string, server: string, env: NodeJS.ProcessEnv): string | null {
  const { status, stdout } = spawnSync(program, ['get'], { input: server, env, encoding: 'utf8', timeout: 60_000 });
  if (status !== 0) return null;
  const { Username, Secret } = parse<{ readonly Username?: string; readonly Secret?: string }>(stdout, program);
  return Username ? `${Username}:${Secret ?? ''}` : null;
}
