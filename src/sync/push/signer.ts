import { spawnSync } from 'node:child_process';
import { existsSync, writeFileSync } from 'node:fs';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { readTextFile } from '../../base/text-file.ts';
import { isSshTarget } from '../../client/target.ts';
import { parsePrivateKeys } from '../../ssh/private-key.ts';
import { type Signed, signText } from '../../ssh/signature.ts';
import { parseSigningKey } from '../../ssh/signing-key.ts';
import type { Greeting } from '../trust/greeting.ts';
import { PushFailure } from './failure.ts';
import { loginKeys } from './login-key.ts';
import { inTemporaryFolder, type KeySource, signWithOpenSsh, unlocked } from './openssh.ts';

export type Signer = (text: string) => Signed;
/** Its key may be in another process. */
export type AnySigner = (text: string) => Signed | Promise<Signed>;

/** Chooses keys for the node that takes an upload. */
export interface Signers<S extends AnySigner = AnySigner> {
  /** At least one. An upload tries the next if the node does not accept a key. Throws a PushFailure. */
  at(target: string, greeting: Greeting): readonly S[];
}

type Tell = (line: string) => void;

function toStandardError(line: string): void {
  process.stderr.write(`${line}\n`);
}

const keyVariables = ['STELLWERK_SYNC_KEY', 'CIRUELA_KEY'];

/** Finds the user's private key without regard to a login. Throws a PushFailure if there is none. */
export function findSigner(file: string | undefined, env: NodeJS.ProcessEnv): Signer {
  return namedSigner(file, env) ?? usualSigner(env) ?? noKey();
}

/**
 * A key that the user names is the only one. Otherwise the key that logs in comes first. The usual key follows, because
 * an ordinary login may use a key that the shares do not know.
 */
export function findSigners(
  file: string | undefined,
  env: NodeJS.ProcessEnv,
  targets: readonly string[],
  tell: Tell = toStandardError,
): Signers<Signer> {
  const only = targets.some(isSshTarget) ? namedSigner(file, env) : findSigner(file, env);
  if (only !== null) return { at: () => [only] };
  const chosen = new Map<string, readonly Signer[]>();
  return {
    at(target, { signer }) {
      const all = chosen.get(target) ?? signersAt(target, signer, env, tell);
      chosen.set(target, all);
      return all;
    },
  };
}

function signersAt(
  target: string,
  expected: string | undefined,
  env: NodeJS.ProcessEnv,
  tell: Tell,
): readonly Signer[] {
  const [first, ...others] = isSshTarget(target) ? loginKeys(target, expected, env) : [];
  // The login of a person accepts no other key.
  if (first !== undefined && first.fingerprint === expected) return [signerOf(first)];
  const usual = usualSigner(env);
  const spare = [...others.map((key) => onDemand(() => signerOf(key))), ...(usual === null ? [] : [usual])];
  if (first === undefined) return usual === null ? noKey() : spare;
  try {
    return [signerOf(first), ...spare];
  } catch (error) {
    if (spare.length === 0) throw error;
    tell(`Trying another key: ${(error as Error).message}`);
    return spare;
  }
}

function noKey(): never {
  throw new PushFailure('usage', 'no private key found; name one with -i FILE, or create one: ssh-keygen -t ed25519');
}

function namedSigner(file: string | undefined, env: NodeJS.ProcessEnv): Signer | null {
  if (file !== undefined) return signerOfFile(file);
  const variable = keyVariables.find((name) => env[name]);
  return variable === undefined ? null : signerOfVariable(variable, env[variable] ?? '');
}

/** Ed25519 keys come first, because all versions verify them. */
function usualSigner(env: NodeJS.ProcessEnv): Signer | null {
  const ofFiles = (...names: readonly string[]): Signer | null => {
    const file = names.map((name) => join(homedir(), '.ssh', name)).find((path) => existsSync(path));
    return file === undefined ? null : onDemand(() => signerOfFile(file));
  };
  const ed25519 = ofFiles('id_ed25519', 'id_ciruela');
  if (ed25519 !== null) return ed25519;
  const lines = (spawnSync('ssh-add', ['-L'], { env, encoding: 'utf8' }).stdout ?? '').split(/\r?\n/);
  const usable = lines.filter((line) => 'text' in parseSigningKey(line));
  const line = usable.find((each) => each.startsWith('ssh-ed25519 ')) ?? usable[0];
  return line === undefined
    ? ofFiles('id_ecdsa', 'id_rsa')
    : signerOf({ kind: 'agent', line, socket: env.SSH_AUTH_SOCK });
}

/** Asks for a passphrase only if the key is used. */
function onDemand(open: () => Signer): Signer {
  let sign: Signer | undefined;
  return (text) => {
    sign ??= open();
    return sign(text);
  };
}

function signerOf(key: KeySource): Signer {
  return key.kind === 'file'
    ? signerOfFile(key.file)
    : (text) => signWithOpenSsh(text, key, 'the key of the ssh-agent');
}

function signerOfFile(file: string): Signer {
  let parsed: ReturnType<typeof parsePrivateKeys>;
  try {
    parsed = parsePrivateKeys(readTextFile(file));
  } catch (error) {
    throw new PushFailure('usage', `the key ${file} cannot be read (${(error as NodeJS.ErrnoException).code})`);
  }
  if ('keys' in parsed) return (text) => signText(text, parsed.keys[0]!);
  const key = unlocked(file);
  return (text) => signWithOpenSsh(text, key, file);
}

/** Whether the text is an RSA or ECDSA key. In the format of OpenSSH, it must have no passphrase. */
function isOtherType(text: string): boolean {
  const block = Buffer.from(text.split('-----')[2] ?? '', 'base64').toString('latin1');
  // The cipher, the derivation of its key, four numbers, and the type of the public key.
  const isOpenSsh = /^openssh-key-v1.{5}none.{4}none.{16}(?:ssh-rsa|ecdsa-)/s.test(block);
  return isOpenSsh || /BEGIN (?:RSA |EC )?PRIVATE KEY/.test(text);
}

function signerOfVariable(variable: string, value: string): Signer {
  const parsed = parsePrivateKeys(value);
  if ('keys' in parsed) return (text) => signText(text, parsed.keys[0]!);
  if (!isOtherType(value)) throw new PushFailure('usage', `${variable}: ${parsed.problem}`);
  return (text) =>
    inTemporaryFolder((folder) => {
      const file = join(folder, 'key');
      writeFileSync(file, `${value.replaceAll('\r\n', '\n').trim()}\n`, { mode: 0o600 });
      return signWithOpenSsh(text, { kind: 'file', file }, variable);
    });
}
