import { spawnSync } from 'node:child_process';
import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { homedir, tmpdir } from 'node:os';
import { join } from 'node:path';
import { readTextFile } from '../../base/text-file.ts';
import { parsePrivateKeys } from '../../ssh/private-key.ts';
import { isAuthentic, namespace, type Signed, signText } from '../../ssh/signature.ts';
import { PushFailure } from './failure.ts';

export type Signer = (text: string) => Signed;

const keyVariables = ['STELLWERK_SYNC_KEY', 'CIRUELA_KEY'];

/** Finds the user's private key. Throws a PushFailure if there is none. */
export function findSigner(file: string | undefined, env: NodeJS.ProcessEnv): Signer {
  if (file !== undefined) return signerOfFile(file);
  const variable = keyVariables.find((name) => env[name]);
  if (variable !== undefined) {
    const parsed = parsePrivateKeys(env[variable] ?? '');
    if ('problem' in parsed) throw new PushFailure('usage', `${variable}: ${parsed.problem}`);
    return (text) => signText(text, parsed.keys[0]!);
  }
  const usual = ['id_ed25519', 'id_ciruela']
    .map((name) => join(homedir(), '.ssh', name))
    .find((path) => existsSync(path));
  if (usual !== undefined) return signerOfFile(usual);
  const inAgent =
    env.SSH_AUTH_SOCK && /^ssh-ed25519 .*$/m.exec(spawnSync('ssh-add', ['-L'], { encoding: 'utf8' }).stdout ?? '')?.[0];
  if (inAgent) return (text) => signWithAgent(text, inAgent);
  throw new PushFailure('usage', 'no private key found; name one with -i FILE, or create one: ssh-keygen -t ed25519');
}

function signerOfFile(file: string): Signer {
  let parsed: ReturnType<typeof parsePrivateKeys>;
  try {
    parsed = parsePrivateKeys(readTextFile(file));
  } catch (error) {
    throw new PushFailure('usage', `the key ${file} cannot be read (${(error as NodeJS.ErrnoException).code})`);
  }
  return (text) => ('keys' in parsed ? signText(text, parsed.keys[0]!) : signWithOpenSsh(text, file));
}

/** ssh-keygen asks for the passphrase, or uses the ssh-agent. */
function signWithOpenSsh(text: string, file: string): Signed {
  return inTemporaryFolder((folder) => {
    // Standard input stays free for the passphrase.
    writeFileSync(join(folder, 'text'), text);
    const { status, stderr, error } = spawnSync(
      'ssh-keygen',
      ['-q', '-Y', 'sign', '-n', namespace, '-f', file, join(folder, 'text')],
      { encoding: 'utf8', stdio: ['inherit', 'ignore', 'pipe'] },
    );
    if (error !== undefined)
      throw new PushFailure('usage', `${file} needs ssh-keygen; install the package openssh-client`);
    if (status !== 0) throw new PushFailure('usage', `ssh-keygen cannot sign with ${file}: ${stderr.trim()}`);
    const signed = { text, signature: readTextFile(join(folder, 'text.sig')) };
    if (!isAuthentic(signed))
      throw new PushFailure('usage', `${file} is not an ed25519 key; create one: ssh-keygen -t ed25519`);
    return signed;
  });
}

function signWithAgent(text: string, publicKey: string): Signed {
  return inTemporaryFolder((folder) => {
    writeFileSync(join(folder, 'key.pub'), `${publicKey}\n`);
    return signWithOpenSsh(text, join(folder, 'key.pub'));
  });
}

function inTemporaryFolder<T>(use: (folder: string) => T): T {
  const folder = mkdtempSync(join(tmpdir(), 'stellwerk-sign-'));
  try {
    return use(folder);
  } finally {
    rmSync(folder, { recursive: true });
  }
}
