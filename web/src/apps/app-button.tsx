import type { AppAction } from '../../../src/apps/model/api.ts';
import { useSession } from '../session/session.ts';
import type { ButtonKind } from '../verwalter/roles/button.ts';
import { actionOf, PressButton } from '../verwalter/roles/press-button.tsx';

interface Props {
  readonly app: string;
  readonly action: AppAction;
  readonly title: string;
  /** Follows the title in the message about the result. */
  readonly subject: string;
  readonly kind?: ButtonKind;
  readonly confirm?: string | null;
  readonly invalid?: string | null;
  readonly submits?: boolean;
}

export function AppButton({ app, action, subject, ...rest }: Props) {
  const request = actionOf({ role: app, by: useSession().person?.name, ...action }, `${rest.title} ${subject}`);
  return <PressButton {...rest} request={{ ...request, done: 'accepted' }} />;
}
