import { useState } from 'preact/hooks';
import type { SecretsView } from '../../../src/apps/model/api.ts';
import { secretNamePattern } from '../../../src/apps/model/names.ts';
import { asText, member } from '../client/json.ts';

/** As for `stellwerk secrets set`. */
const maxValueBytes = 16 * 1024;
const timeoutMs = 30_000;

interface Props {
  readonly app: string;
  readonly names: readonly string[];
  readonly onStored: () => void;
}

export function SecretForm({ app, names, onStored }: Props) {
  const [name, setName] = useState('');
  const [value, setValue] = useState('');
  const [isBusy, setBusy] = useState(false);
  const [result, setResult] = useState<{ readonly isStored: boolean; readonly text: string } | null>(null);

  async function submit(event: Event): Promise<void> {
    event.preventDefault();
    if (isBusy) return;
    setBusy(true);
    const problem = mistakeIn(name, value) ?? (await store(app, name, value).catch((error: Error) => error.message));
    setBusy(false);
    setResult({
      isStored: problem === null,
      text: problem ?? `${name} is stored. It takes effect with the next stellwerk deploy.`,
    });
    if (problem !== null) return;
    setName('');
    setValue('');
    onStored();
  }

  return (
    <form class="secret-form" aria-label="Set a secret" onSubmit={(event) => void submit(event)}>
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
        <button type="submit" class="press primary" aria-busy={isBusy}>
          Set secret
        </button>
      </div>
      <p role="status" class={result?.isStored === false ? 'trouble' : undefined}>
        {result?.text}
      </p>
      <p class="muted">
        The browser encrypts the value, and no page shows it again. Instances keep their old value until the next{' '}
        <code>stellwerk deploy</code>. If stellwerk.yaml lists <code>secrets</code>, the name must be among them. To set
        a secret and deploy it at once, run <code>stellwerk secrets set {app} NAME</code>.
      </p>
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

/** Rejects with a sentence. */
async function store(app: string, name: string, value: string): Promise<null> {
  const [{ sealForApp }, known] = await Promise.all([import('./seal.ts'), request(app, null)]);
  const { publicKey } = known as SecretsView;
  if (publicKey === null) throw new Error('This host is not set up for apps. Open the page on another host.');
  await request(app, { name, sealed: sealForApp(publicKey, app, withoutLastBreak(value)) });
  return null;
}

async function request(app: string, body: object | null): Promise<unknown> {
  const post = body && { method: 'POST', headers: { 'content-type': 'application/json' }, body: JSON.stringify(body) };
  const reply = await fetch(`/v1/apps/${app}/secrets`, { ...post, signal: AbortSignal.timeout(timeoutMs) }).catch(
    () => null,
  );
  if (reply === null) throw new Error('The agent did not answer. The list shows whether the secret is stored.');
  const answer: unknown = await reply.json().catch(() => null);
  if (reply.ok) return answer;
  throw new Error(`The agent has answered: ${asText(member(answer, 'error')) ?? reply.status}`);
}
