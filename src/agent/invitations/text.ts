import { createHash, createHmac, randomInt } from 'node:crypto';

/**
 * An invitation as people see it: six groups of five letters and digits. It consists of its name, a secret and two
 * characters that reveal typing errors. The secret is an HMAC with the cluster key. So every node can compute it, and
 * neither the shared records nor the packets between the nodes contain anything from which it could be guessed.
 */
export interface Invitation {
  /** NAME of the record `invitation/NAME`. */
  readonly name: string;
  readonly secret: string;
}

/** Without the letters that look like digits. */
const letters = '0123456789abcdefghjkmnpqrstvwxyz';
const nameLength = 2;
/** 130 bits: too many to guess, even for somebody who has recorded a whole exchange. */
const secretLength = 26;
const checkLength = 2;
const groupLength = 5;

export function newName(): string {
  return Array.from({ length: nameLength }, () => letters[randomInt(letters.length)]).join('');
}

/** `expires` is part of the secret, because names are reused. */
export function secretOf(clusterKey: Uint8Array, name: string, expires: number): string {
  const mac = createHmac('sha256', clusterKey).update(`stellwerk invitation 1\n${name}\n${expires}`).digest();
  return lettersOf(mac, secretLength);
}

const ofMembers = 'member';

/**
 * A host that already has the cluster key presents this to complete an interrupted setup. It needs no record, and no
 * printed invitation has this name.
 */
export function memberInvitation(clusterKey: Uint8Array): Invitation {
  return { name: ofMembers, secret: secretOf(clusterKey, ofMembers, 0) };
}

export function invitationText({ name, secret }: Invitation): string {
  const all = name + secret;
  return (all + checkOf(all)).match(new RegExp(`.{1,${groupLength}}`, 'g'))?.join('-') ?? '';
}

/** Accepts capitals, blanks, and letters that look like digits. Null: this is not a complete invitation. */
export function parseInvitation(text: string): Invitation | null {
  const plain = text.toLowerCase().replaceAll(/[\s-]/g, '').replaceAll('o', '0').replaceAll(/[il]/g, '1');
  const all = plain.slice(0, -checkLength);
  if (all.length !== nameLength + secretLength || plain !== all + checkOf(all)) return null;
  return { name: all.slice(0, nameLength), secret: all.slice(nameLength) };
}

function checkOf(text: string): string {
  return lettersOf(createHash('sha256').update(text).digest(), checkLength);
}

/** Uses five bits of each byte. */
function lettersOf(bytes: Uint8Array, length: number): string {
  return Array.from(bytes.subarray(0, length), (byte) => letters[byte % letters.length]).join('');
}
