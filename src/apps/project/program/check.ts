// Decides how the readiness of a process is checked.
import type { ReleaseProcess } from '../../model/release.ts';
import type { ProgramDraft } from './input.ts';

export function checkOf(
  { declared, settings, given }: ProgramDraft,
  port: ReleaseProcess['port'],
  hasRoutes: boolean,
): Pick<ReleaseProcess, 'check' | 'checkCommand'> {
  const usual = hasRoutes ? '/' : port === 'find' ? 'auto' : port === 'none' ? 'none' : 'tcp';
  return {
    check: settings.pick('check', [given('check', declared.keys.check)], usual, (it) => (it === 'auto' ? null : it)),
  };
}
