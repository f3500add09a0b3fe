// `stellwerk users add` and `users remove`.
import { sha256 } from '@noble/hashes/sha2.js';
import { bytesToHex, randomBytes, utf8ToBytes } from '@noble/hashes/utils.js';
import { type ChangeAnswer, type PersonView, sharedKeyText } from '../../../src/features/access/people-api.ts';
import { type RightsOptions, wishedRights } from '../../../src/features/access/wished-rights.ts';
import { rightsText } from '../../../src/http/access/rights.ts';
import { type Action, commandLine, Unconfirmed } from '../actions/action.ts';
import { get, post } from '../actions/requests.ts';

export interface NewPerson extends Pick<RightsOptions, 'role' | 'apps' | 'seeOnly'> {
  readonly name: string;
  /** The line of a .pub file, or empty. */
  readonly key: string;
}

function untoldNotes({ untold }: ChangeAnswer): readonly string[] {
  return untold.length === 0 ? [] : [`These hosts do not know it yet: ${untold.join(', ')}`];
}

export function addPerson({ name, key, ...options }: NewPerson, onDone: () => void): Action {
  const rights = wishedRights(undefined, options, Date.now());
  const words = options.apps ? ['--apps', options.apps.join()] : ['--role', rights.role];
  return {
    title: `Add ${name}`,
    command: commandLine(
      'users',
      'add',
      name,
      key !== '' && 'KEY.pub',
      ...words,
      options.seeOnly === true && '--see-only',
    ),
    question: () => ({ verb: 'Add', effects: [`${name} ${rightsText(rights)}.`] }),
    async run() {
      // The same request would replace the token and the rights of a known person.
      const { people } = await get('GET /v1/people');
      if (people.some((each) => each.name === name))
        throw new Error(`${name} may already use the cluster. Choose another name.`);
      // Only its digest leaves the browser.
      const token = bytesToHex(randomBytes(20));
      const digest = bytesToHex(sha256(utf8ToBytes(token)));
      const body = { name, ...rights, digest, ...(key !== '' && { keys: [key] }) };
      const answer = await post('POST /v1/people', { body }).catch((error: Error) => {
        throw error instanceof Unconfirmed
          ? new Unconfirmed(`${error.message}. If ${name} is added, the token is ${token}`)
          : error;
      });
      onDone();
      const notes = [`Token: ${token}`, 'Copy it now. It cannot be shown again.', ...untoldNotes(answer)];
      return { outcome: 'done', text: `${name} is added.`, notes };
    },
  };
}

export interface Removal extends PersonView {
  readonly isSelf: boolean;
  readonly isLastAdmin: boolean;
  /** The other people who have one of its keys. */
  readonly sharers: readonly string[];
}

export function removePerson({ name, keys = [], isSelf, isLastAdmin, sharers }: Removal, onDone: () => void): Action {
  const isShared = sharers.length > 0;
  return {
    title: `Remove ${name}`,
    command: commandLine('users', 'remove', name),
    question: () => ({
      verb: 'Remove',
      losses: [
        `The token, the SSH keys and the sessions of ${name}.`,
        ...(isShared ? [sharedKeyText(name, sharers)] : []),
      ],
      effects: ['The apps keep running.'],
      warnings: [
        ...(isSelf ? ['This ends your own access.'] : []),
        ...(isLastAdmin ? [`${name} is the only administrator. Only root on a host could then add another one.`] : []),
      ],
    }),
    async run() {
      const body = { name, remove: true, ...(isShared && { endSharedKeys: true }) } as const;
      const answer = await post('POST /v1/people', { body });
      onDone();
      const signed = isSelf || keys.length === 0 ? [] : await signedNotes(name);
      return {
        outcome: 'done',
        text: `${name} may no longer use the cluster.`,
        notes: [...signed, ...untoldNotes(answer)],
      };
    },
  };
}

async function signedNotes(name: string): Promise<readonly string[]> {
  const distrust = `If a key was stolen, run: ${commandLine('users', 'distrust', name)}`;
  const view = await post('POST /v1/people/:name/signed', { params: { name } }).catch(() => null);
  if (view === null || view.releases.length === 0) return [distrust];
  const releases = view.releases.map(({ app, number }) => `${app} r${number}`).join(', ');
  const fate = view.staysValid
    ? 'They stay valid.'
    : 'A host that joins or returns refuses them, so deploy their apps again.';
  return [`${name} has signed ${releases}. ${fate}`, distrust];
}
