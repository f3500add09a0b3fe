import { useRef, useState } from 'preact/hooks';
import type { AppView } from '../../../src/apps/model/api.ts';
import { maxValueBytes } from '../../../src/apps/model/dotenv.ts';
import { secretNamePattern } from '../../../src/apps/model/names.ts';
import { Unconfirmed } from '../actions/action.ts';
import { changeSecret, storeSecret } from './actions/secrets.ts';
import { AppButton } from './app-button.tsx';

interface Props {
  readonly app: AppView;
  readonly names: readonly string[];
  readonly onStored: () => void;
}

export function SecretForm({ app, names, onStored }: Props) {
  const [name, setName] = useState('');
  const [value, setValue] = useState('');
  const [isBusy, setBusy] = useState(false);
  const [result, setResult] = useState<{ readonly isStored: boolean; readonly text: string } | null>(null);

  const mistake = mistakeIn(name, value);
  const change = { verb: 'Set', name, value: withoutLastBreak(value) } as const;

  const typed = useRef({ name, value });
  typed.current = { name, value };

  function onEnd(isDone: boolean): void {
    onStored();
    setResult(null);
    // The user may have hidden the dialog and begun to type the next secret, or a correction of this one.
    if (!isDone || typed.current.value !== value) return;
    if (typed.current.name === name) setName('');
    setValue('');
  }

  async function store(): Promise<void> {
    if (isBusy) return;
    setBusy(true);
    const problem = await storeSecret(app.name, change).then(
      () => null,
      (error: Error) =>
        error instanceof Unconfirmed ? `${error.message}. The list shows whether the secret is stored.` : error.message,
    );
    setBusy(false);
    onEnd(problem === null);
    setResult({
      isStored: problem === null,
      text: problem ?? `${name} is stored. It takes effect when you apply it, or with the next deployment.`,
    });
  }

  const shown = name !== '' && value !== '' && mistake !== null ? { isStored: false, text: mistake } : result;
  return (
    <form class="secret-form" aria-label="Set a secret" onSubmit={(event) => event.preventDefault()}>
      <div class="filters">
        <label>
          Name
          <input
            type="text"
            list="secret-names"
            required
            autocomplete="off"
            autocapitalize="characters"
            spellcheck={false}
            value={name}
            onInput={(event) => setName(event.currentTarget.value.trim())}
          />
        </label>
        <datalist id="secret-names">
          {names.map((each) => (
            <option key={each} value={each} />
          ))}
        </datalist>
        {/* A password field would remove the line breaks of a key, and browsers would offer to save it. */}
        <label class="wide-field">
          Value
          <textarea
            required
            rows={1}
            autocomplete="off"
            autocapitalize="off"
            spellcheck={false}
            value={value}
            onInput={(event) => setValue(event.currentTarget.value)}
          />
        </label>
        <AppButton
          app={app}
          label="Set and apply"
          kind="primary"
          obstacle={mistake}
          action={() => changeSecret(app, change, onEnd)}
          submits
        />
        <button type="button" class="press" disabled={mistake !== null} aria-busy={isBusy} onClick={() => void store()}>
          Store for later
        </button>
      </div>
      <p role="status" class={shown?.isStored === false ? 'trouble' : undefined}>
        {shown?.text}
      </p>
      <p class="muted">The browser encrypts the value, and no page shows it again.</p>
    </form>
  );
}

function mistakeIn(name: string, value: string): string | null {
  if (!secretNamePattern.test(name)) return 'A name has letters, digits and _, and does not begin with a digit.';
  if (value.includes('\0')) return 'A value cannot contain the character NUL.';
  if (withoutLastBreak(value) === '') return 'The value is empty.';
  return new Blob([value]).size > maxValueBytes ? `A secret has at most ${maxValueBytes / 1024} KiB.` : null;
}

/** A copied line often ends with one. `stellwerk secrets set` removes it too. */
function withoutLastBreak(value: string): string {
  return value.replace(/\r?\n$/, '');
}
