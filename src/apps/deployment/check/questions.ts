// Decides what happens where a deployment needs the user's consent.
import type { Report } from '../report.ts';

export interface Consent {
  /** All questions are answered, so `strict` has no effect. */
  readonly yes: boolean;
  /** A question is a failure. */
  readonly strict: boolean;
  /** Nothing is sent, so nobody is asked. */
  readonly isPlan: boolean;
}

/** Call it after the warnings, and before anything changes. Scripts cannot answer, so they continue unless they are strict. */
export async function requireConsent(
  { prompter }: Report,
  { yes, strict, isPlan }: Consent,
  question = 'Deploy anyway?',
): Promise<void> {
  if (yes) return;
  if (strict)
    throw new Error(
      `--strict stops at the question "${question}". Remove the cause of the warnings, or deploy once with --yes.\nNothing was sent.`,
    );
  if (!isPlan) await prompter?.confirm(question);
}
