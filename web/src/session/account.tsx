import { rightsText } from '../../../src/http/access/rights.ts';
import { logOut, showForm, useSession } from './session.ts';

/** Shows the logged-in user. */
export function Account() {
  const { person } = useSession();
  if (person === null) {
    return (
      <p class="account">
        <button type="button" class="plain" onClick={() => showForm()}>
          Log in
        </button>
      </p>
    );
  }
  return (
    <p class="account" title={`${person.name} ${rightsText(person)}`}>
      <b>{person.name}</b> <span class="muted">{person.role}</span>{' '}
      <button type="button" class="plain" onClick={() => void logOut()}>
        Log out
      </button>
    </p>
  );
}
