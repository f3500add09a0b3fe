import { useState } from 'preact/hooks';
import { logOut, showForm, useSession } from './session.ts';

/** Shows the logged-in user. */
export function Account() {
  const { person } = useSession();
  const [title, setTitle] = useState('');
  if (person === null) {
    return (
      <p class="account">
        <button type="button" class="plain" onClick={() => showForm()}>
          Log in
        </button>
      </p>
    );
  }
  // Every page has this element, so the words are loaded when they are needed.
  const explain = (): void =>
    void import('../../../src/http/access/rights.ts').then(
      ({ rightsText }) => setTitle(`${person.name} ${rightsText(person)}`),
      () => {},
    );
  return (
    <p class="account" title={title} onPointerEnter={explain}>
      <b>{person.name}</b> <span class="muted">{person.role}</span>{' '}
      <button type="button" class="plain" onClick={() => void logOut()}>
        Log out
      </button>
    </p>
  );
}
