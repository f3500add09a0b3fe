// The actions of this browser tab. They continue while their dialog is hidden, also on other pages.
import { store } from '../verwalter/roles/store.ts';
import { type Action, type Progress, type Question, type Result, Unconfirmed } from './action.ts';

export type Phase =
  | { readonly kind: 'checking' | 'running' }
  | { readonly kind: 'asking'; readonly question: Question; readonly answer: (agrees: boolean) => void }
  | { readonly kind: 'ended'; readonly result: Result };

export interface Run {
  readonly id: number;
  readonly action: Action;
  readonly phase: Phase;
  /** The texts by their keys. */
  readonly steps: ReadonlyMap<string, string>;
  readonly detail: readonly string[];
  readonly needsPage: boolean;
  readonly isShown: boolean;
}

export const runs = store<readonly Run[]>([]);
let lastId = 0;

export function show(id: number | null): void {
  runs.set(runs.get().map((run) => ({ ...run, isShown: run.id === id })));
}

/** Declines a question, hides a running action, and forgets one that has ended. */
export function dismiss({ id, phase }: Run): void {
  if (phase.kind === 'asking') phase.answer(false);
  if (phase.kind === 'running') show(null);
  else runs.set(runs.get().filter((run) => run.id !== id));
}

/** Null: the user has declined, or the same action was already under way. */
export async function perform(wanted: Action): Promise<Result | null> {
  const namesakes = runs.get().filter((run) => run.action.title === wanted.title);
  for (const run of namesakes) if (run.phase.kind === 'ended') dismiss(run);
  const active = namesakes.find(({ phase }) => phase.kind !== 'ended');
  if (active?.action.command === wanted.command && active.action.input === wanted.input) {
    show(active.id);
    return null;
  }
  const action = active === undefined ? wanted : refused(wanted);
  const id = ++lastId;
  const first = { id, action, steps: new Map(), detail: [], needsPage: false, isShown: true };
  runs.set([...runs.get(), { ...first, phase: { kind: action.question ? 'checking' : 'running' } }]);
  show(id);
  const result = await resultOf(action, progressOf(id));
  change(id, ({ detail }) => ({ phase: { kind: 'ended', result }, detail: result.outcome === 'open' ? detail : [] }));
  return exists(id) ? result : null;
}

/** The dialog of the active one would report a success for input that was never sent. */
function refused({ title, command }: Action): Action {
  const text = 'Nothing was changed, because an earlier request with other input is still in progress.';
  return { title, command, run: async () => ({ outcome: 'failed', text, notes: ['Try again when it has ended.'] }) };
}

async function resultOf({ question, run }: Action, progress: Progress): Promise<Result> {
  try {
    if (question) await progress.ask(await question());
    return await run(progress);
  } catch (error) {
    const { message } = error as Error;
    return error instanceof Unconfirmed
      ? { outcome: 'open', text: 'The result is not confirmed. Check it before you try again.', notes: [message] }
      : { outcome: 'failed', text: message };
  }
}

function exists(id: number): boolean {
  return runs.get().some((run) => run.id === id);
}

function change(id: number, changed: (run: Run) => Partial<Run>): void {
  runs.set(runs.get().map((run) => (run.id === id ? { ...run, ...changed(run) } : run)));
}

function progressOf(id: number): Progress {
  return {
    step: (text, key = text) =>
      change(id, ({ steps, detail }) => ({
        steps: new Map(steps).set(key, text),
        detail: steps.has(key) ? detail : [],
      })),
    detail: (detail) => change(id, () => ({ detail })),
    async ask(question) {
      const agrees = await new Promise<boolean>((answer) => {
        if (exists(id)) change(id, () => ({ phase: { kind: 'asking', question, answer } }));
        else answer(false);
      });
      if (!agrees) throw new Error('declined');
      change(id, () => ({ phase: { kind: 'running' } }));
    },
    needingPage(work) {
      change(id, () => ({ needsPage: true }));
      return work().finally(() => change(id, () => ({ needsPage: false })));
    },
  };
}
