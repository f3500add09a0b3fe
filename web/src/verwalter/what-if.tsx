import { useState } from 'preact/hooks';
import { isObject } from '../../../src/base/json.ts';
import { Foldable } from '../common/foldable.tsx';
import { forbidden } from '../session/forbidden.ts';
import { useSession } from '../session/session.ts';
import { DryRunResult } from './dry-run-result.tsx';
import { type DryRun, type Loaded, load, mergePatch, type Round } from './recordings.ts';

interface Props {
  readonly round: Round;
}

/** Reruns the round with a different input or scheduler. */
export function WhatIf(props: Props) {
  return (
    <section aria-labelledby="what-if-title">
      <div class="bar">
        <h2 id="what-if-title">What if</h2>
        <p class="muted">Change the input or the scheduler, and run the round again. Nothing is applied.</p>
      </div>
      <Foldable summary="Edit input and scheduler">{() => <Editors {...props} />}</Foldable>
    </section>
  );
}

function Editors({ round }: Props) {
  const blocked = forbidden(useSession().person, 'admin');
  const files = round.scheduler ?? {};
  const original = JSON.stringify(round.input, null, 2);
  const [input, setInput] = useState(original);
  const [edited, setEdited] = useState<Readonly<Record<string, string>>>(files);
  const [file, setFile] = useState(Object.hasOwn(files, 'main.lua') ? 'main.lua' : (Object.keys(files)[0] ?? ''));
  const [busy, setBusy] = useState(false);
  const [answer, setAnswer] = useState<Loaded<DryRun> | null>(null);

  const run = async () => {
    let wanted: unknown;
    try {
      wanted = JSON.parse(input);
    } catch (error) {
      setAnswer({ problem: `The input is not JSON: ${(error as Error).message}` });
      return;
    }
    if (!isObject(wanted)) return setAnswer({ problem: 'The input is not a JSON object.' });
    setBusy(true);
    const other = Object.keys(files).some((path) => files[path] !== edited[path]);
    const body = { id: round.id, patch: mergePatch(round.input, wanted), scheduler: other ? edited : undefined };
    setAnswer(await load('POST /v1/dry_run', { body }));
    setBusy(false);
  };

  return (
    <>
      <div class="editors">
        <label>
          Input
          <textarea
            class="mono"
            spellcheck={false}
            rows={16}
            value={input}
            onInput={(event) => setInput(event.currentTarget.value)}
          />
        </label>
        <div>
          <label for="what-if-file">Scheduler</label>{' '}
          <select id="what-if-file" value={file} onChange={(event) => setFile(event.currentTarget.value)}>
            {Object.keys(files).map((path) => (
              <option key={path}>{path}</option>
            ))}
          </select>
          <textarea
            class="mono"
            aria-label={`Text of ${file}`}
            spellcheck={false}
            rows={16}
            value={edited[file] ?? ''}
            onInput={(event) => setEdited({ ...edited, [file]: event.currentTarget.value })}
          />
        </div>
      </div>
      <p class="run">
        <button type="button" class="action" disabled={blocked !== null || busy} onClick={run}>
          {busy ? 'Running…' : 'Run again'}
        </button>
        {blocked !== null && <span class="muted">{blocked}</span>}
      </p>
      {answer !== null && <DryRunResult answer={answer} movesAre="Moves relative to the recorded schedule" />}
    </>
  );
}
