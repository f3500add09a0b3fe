import { formatSeconds } from '../../../../src/base/durations.ts';
import './pressed.css';
import { createContext } from 'preact';
import { useContext } from 'preact/hooks';
import { asText, member } from '../../client/json.ts';
import { forbidden, type Need } from '../../session/forbidden.ts';
import { useSession } from '../../session/session.ts';
import type { Button, ButtonKind } from './button.ts';
import { filled } from './button.ts';
import { isWaiting } from './press.ts';
import { press, putAway, type Request, usePresses } from './press-store.ts';

/** Whether a leader is available to process actions. */
export interface Acting {
  readonly leader: string | null;
}

export const ActingContext = createContext<Acting>({ leader: null });

/** Returns why the button is disabled, or null. */
export function useBlocked(request: Request, needsLeader = true): string | null {
  const { leader } = useContext(ActingContext);
  const problem = forbidden(useSession().person, needOf(request));
  if (problem !== null) return problem;
  return needsLeader && leader === null ? 'No leader is known at the moment: nobody would decide' : null;
}

function needOf({ endpoint, body }: Request): Need {
  if (endpoint === 'POST /v1/restart/*name' || endpoint === 'POST /v1/silence') return { schedulerRole: null };
  if (endpoint !== 'POST /v1/wait_action') return 'admin';
  return { schedulerRole: asText(member(member(body, 'button'), 'role')) };
}

/** The dialog is loaded when it is first needed. */
async function isConfirmed(text: string, yes: string, danger: boolean): Promise<boolean> {
  const { confirmed } = await import('./confirm.tsx');
  return confirmed(text, yes, danger);
}

interface Props {
  readonly title: string;
  readonly request: Request;
  readonly kind?: ButtonKind;
  readonly confirm?: string | null;
  readonly icon?: string | null;
  readonly description?: string | null;
  readonly needsLeader?: boolean;
  /** Disables the button with this reason. */
  readonly invalid?: string | null;
  /** Enter in a field of the surrounding form presses the button. */
  readonly submits?: boolean;
  /** Called on success only. */
  readonly onDone?: () => void;
}

export function PressButton({
  title,
  request,
  kind = 'default',
  confirm,
  icon,
  description,
  needsLeader,
  invalid = null,
  submits,
  onDone,
}: Props) {
  const busy = isWaiting(usePresses(), request.key);
  const blocked = useBlocked(request, needsLeader) ?? invalid;
  const click = async (event: Event) => {
    event.preventDefault();
    if (busy) return;
    if (confirm && !(await isConfirmed(confirm, title, kind === 'danger'))) return;
    const outcome = await press(request);
    if (outcome?.kind === 'done') onDone?.();
  };
  return (
    <button
      type={submits ? 'submit' : 'button'}
      class={`press ${kind}`}
      disabled={blocked !== null}
      title={blocked ?? description ?? undefined}
      // Not disabled while it waits: the focus would be lost.
      aria-disabled={busy}
      aria-busy={busy}
      onClick={(event) => void click(event)}
    >
      {icon !== null && icon !== undefined && isSymbol(icon) && <span aria-hidden="true">{icon} </span>}
      {title}
    </button>
  );
}

/** True for an emoji or symbol. Icon names would need a font that this page does not have. */
function isSymbol(icon: string): boolean {
  return icon.length <= 4 && !/^[\w-]+$/.test(icon);
}

/**
 * Buttons that the scheduler declares. `names` fills the placeholders in their prompts. `fields` is sent with the
 * action and defaults to `names`.
 */
export function SchedulerButtons({
  role,
  buttons,
  names = {},
  fields = () => names,
  what = role,
}: {
  role: string;
  buttons: readonly Button[];
  names?: Readonly<Record<string, string>>;
  fields?: (button: Button) => Readonly<Record<string, unknown>>;
  /** Describes the target of the action. */
  what?: string;
}) {
  if (buttons.length === 0) return null;
  return (
    <div class="presses">
      {buttons.map((button, index) => (
        <PressButton
          // Two buttons may share an id and differ in their data.
          key={`${button.id} ${index}`}
          title={filled(button.title, { role, ...names })}
          kind={button.kind}
          icon={button.icon}
          description={button.description}
          confirm={button.confirm === null ? null : filled(button.confirm, { role, ...names })}
          request={actionOf(
            { role, action: button.id, ...fields(button), data: button.data },
            `${filled(button.title, { role, ...names })}: ${what}`,
            String(index),
          )}
        />
      ))}
    </div>
  );
}

export function actionOf(button: Readonly<Record<string, unknown>>, title: string, more = ''): Request {
  return {
    endpoint: 'POST /v1/wait_action',
    body: { button },
    title,
    key: `${JSON.stringify(button)} ${more}`,
  };
}

/** Recent actions from all pages, with their results. */
export function PressedList() {
  const presses = usePresses();
  return (
    <ul class="pressed" aria-live="polite" aria-label="Pressed buttons">
      {presses.map((each) => (
        <li key={each.number} class={each.kind}>
          <b>{each.title}</b>{' '}
          {each.kind === 'waiting' ? (
            <span class="waits">waiting for the scheduler’s next round…</span>
          ) : (
            <>
              <span>
                {words[each.kind]}
                {each.words}
                {each.kind === 'done' && <span class="muted"> after {formatSeconds(each.tookMs)}</span>}
              </span>
              <button
                type="button"
                class="plain"
                aria-label={`Put away: ${each.title}`}
                onClick={() => putAway(each.number)}
              >
                ✕
              </button>
            </>
          )}
        </li>
      ))}
    </ul>
  );
}

const words = {
  done: '✓ ',
  unanswered: 'no answer: ',
  refused: 'refused: ',
  'timed-out': 'timed out: ',
  unknown: 'not known: ',
} as const;
