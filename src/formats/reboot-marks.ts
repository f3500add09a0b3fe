// Up to version 0.5.0, `hosts reboot` marked its drains and silences only by the words of their reasons. Later versions
// always write the field `reboot`, which 0.5.0 ignores, so the same words from a person mark nothing.
import type { JsonObject } from '../base/json.ts';

/** For a shared record of the kind `drained`. */
export function presentDrain(stored: JsonObject): JsonObject {
  if (stored.reboot !== undefined) return stored;
  const found =
    typeof stored.reason === 'string' ? /^hosts reboot(?:, leaving boot (.*))?$/s.exec(stored.reason) : null;
  return { ...stored, reboot: found && { boot: found[1] ?? null } };
}

/** For a shared record of the kind `silence` or `app-silence`. */
export function presentSilence(stored: JsonObject): JsonObject {
  if (stored.reboot !== undefined) return stored;
  const { reason } = stored;
  return { ...stored, reboot: reason === 'hosts reboot' ? 'during' : reason === 'after hosts reboot' ? 'after' : null };
}
