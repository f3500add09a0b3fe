// Writes and signs the checksums of a release. It loads no npm package, so none runs beside the private key.
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { checksums } from '../package/files.mjs';
import { outputOf } from './output.mjs';

/** The same as in src/cli/install/sources/checksums.ts. */
const namespace = 'stellwerk-release';

/**
 * Returns `TYPE BASE64`. ssh-keygen also signs with kinds of keys that `setup` cannot verify, so only one is allowed.
 * @type {(file: string) => string}
 */
export function readPublicKey(file) {
  const text = existsSync(file) ? readFileSync(file, 'utf8') : '';
  const [line] = /^ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAI[A-Za-z0-9+/]{43}(?=\s|$)/.exec(text) ?? [];
  if (line === undefined) throw new Error(`${file}: expected the .pub file that "ssh-keygen -t ed25519" writes`);
  return line;
}

/** @type {(folder: string) => string} */
function checksumsOf(folder) {
  return checksums(folder, 'sha256', (name) => !name.startsWith('SHA256SUMS'));
}

/** @type {(folder: string, publicKey: string) => void} */
export function writeChecksums(folder, publicKey) {
  writeFileSync(join(folder, 'release-key.pub'), `${publicKey}\n`);
  writeFileSync(join(folder, 'SHA256SUMS'), checksumsOf(folder));
}

/**
 * Writes SHA256SUMS.sig, and returns the confirmation of ssh-keygen.
 * @type {(folder: string, keyFile: string) => string}
 */
export function signRelease(folder, keyFile) {
  const file = join(folder, 'SHA256SUMS');
  if (!existsSync(file)) throw new Error(`${file} is missing. Run "npm run release -- build" first`);
  const input = readFileSync(file, 'utf8');
  if (input !== checksumsOf(folder)) throw new Error(`the files in ${folder} differ from SHA256SUMS. Build them again`);
  const publicKey = readPublicKey(join(folder, 'release-key.pub'));
  const printed = outputOf('ssh-keygen', ['-Y', 'sign', '-n', namespace, '-f', keyFile], { input });
  // `setup` accepts one encoding, whichever line ends this system has.
  const signature = `${printed.replaceAll('\r', '')}\n`;
  const confirmation = verify(input, signature, publicKey);
  if (confirmation === null)
    throw new Error(`${keyFile} is not the key that the packages accept. Sign with the key of release-key.pub`);
  writeFileSync(`${file}.sig`, signature);
  return confirmation;
}

/** @type {(input: string, signature: string, publicKey: string) => string | null} */
function verify(input, signature, publicKey) {
  const cwd = mkdtempSync(join(tmpdir(), 'release-'));
  writeFileSync(join(cwd, 'signers'), `stellwerk ${publicKey}\n`);
  writeFileSync(join(cwd, 'signature'), signature);
  try {
    const words = ['-Y', 'verify', '-n', namespace, '-I', 'stellwerk', '-f', 'signers', '-s', 'signature'];
    return outputOf('ssh-keygen', words, { cwd, input });
  } catch {
    return null;
  } finally {
    rmSync(cwd, { recursive: true });
  }
}
