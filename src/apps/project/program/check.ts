// Decides how the readiness of a process is checked.

import type { CheckCommand, ReleaseProcess } from '../../model/release.ts';
import { type Check, type CommandCheck, checkText, type PathCheck } from '../manifest/check.ts';
import { processKeys } from '../manifest/keys.ts';
import type { Candidate } from '../settings.ts';
import { commandLineOf, type ProgramPlace } from './command-line.ts';
import { type Healthcheck, readHealthcheck } from './healthcheck.ts';
import type { ProgramDraft } from './input.ts';

export interface CheckedProcess {
  readonly port: ReleaseProcess['port'];
  readonly hasRoutes: boolean;
  readonly place: ProgramPlace;
}

export interface Checking {
  readonly fields: Pick<ReleaseProcess, 'check' | 'checkCommand' | 'checkStatus' | 'checkTimeoutMs' | 'checkRouted'>;
  /** A default for `update.ready-within`. */
  readonly readyWithin: Candidate<number>;
}

/** The largest `update.ready-within`. */
const maxReadyMs = 3_600_000;

export function checkOf(input: ProgramDraft, { port, hasRoutes, place }: CheckedProcess): Checking {
  const { declared, source, settings, given } = input;
  const ofImage = declared.keys.check || declared.keys.once ? null : healthcheckOf(input, place);
  const byPort = port === 'none' ? 'none' : port === 'find' && !hasRoutes ? 'auto' : 'tcp';
  const chosen = settings.pick<Check>(
    'check',
    [given('check', declared.keys.once ? null : declared.keys.check), [ofImage?.check, source.origin]],
    hasRoutes ? '/' : byPort,
    (it) => (it === 'auto' && !declared.keys.check ? null : checkText(it)),
  );
  const usualMs = processKeys.update.keys['ready-within'].default;
  const readyMs = ofImage?.startPeriodMs ? Math.min(maxReadyMs, ofImage.startPeriodMs + usualMs) : null;
  const readyWithin = [readyMs, source.origin] as const;
  if (typeof chosen === 'string' && chosen.startsWith('/'))
    return { fields: pathFields({ path: chosen, status: null, timeout: null }, hasRoutes), readyWithin };
  if (typeof chosen === 'string')
    return { fields: { check: chosen === 'auto' && port === 'none' ? 'none' : chosen }, readyWithin };
  if ('path' in chosen) return { fields: pathFields(chosen, hasRoutes), readyWithin };
  const command = commandOf(input, chosen, place);
  const checkCommand: CheckCommand = ofImage === null ? command : { ...command, ofImage: true };
  return { fields: { check: byPort, checkCommand }, readyWithin };
}

function pathFields({ path, status, timeout }: PathCheck, hasRoutes: boolean): Checking['fields'] {
  return {
    check: path,
    ...(status && { checkStatus: status }),
    ...(timeout && { checkTimeoutMs: timeout }),
    ...(hasRoutes && { checkRouted: true }),
  };
}

function commandOf({ declared, project }: ProgramDraft, check: CommandCheck, place: ProgramPlace): CheckCommand {
  const line = commandLineOf(check.run, place);
  if ('problem' in line) throw project.manifest.errorAt(declared.pathOf('check'), line.problem);
  return { words: line.words, intervalMs: check.every, timeoutMs: check.timeout, retries: check.retries };
}

/** A HEALTHCHECK that cannot run is left out, because the project did not ask for it and must stay deployable. */
function healthcheckOf(input: ProgramDraft, place: ProgramPlace): Healthcheck | null {
  const { declared, source, own, warn } = input;
  // The check says nothing about another program.
  if (declared.keys.run || own.executable) return null;
  const found = readHealthcheck(source.healthcheck, source.healthcheckShell);
  if (found === null) return null;
  const ignore = (reason: string): null => {
    warn(`The HEALTHCHECK of ${source.title} is ignored for ${declared.name}: ${reason}.`);
    return null;
  };
  if ('problem' in found) return ignore(found.problem);
  const programs = [
    found.check.run,
    ...(found.needs === null ? [] : [{ kind: 'words', words: [found.needs] } as const]),
  ];
  const missing = programs.map((run) => commandLineOf(run, place)).find((line) => 'problem' in line);
  return missing === undefined ? found : ignore(missing.problem);
}
