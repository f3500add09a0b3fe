// Keeps the secrets of apps out of notifications, whose readers may have no right to see them.

import { type Alert, longestLine } from '../../../agent/problems/alert.ts';
import type { Program, Release } from '../../../apps/model/release.ts';
import { type AppsState, appsOf } from '../../../apps/model/state.ts';
import { secretMask } from '../../../base/secret-mask.ts';
import { openSecret } from '../../../lithos/secrets/secret.ts';
import { readPrivateKeys } from '../../../ssh/private-key.ts';

function programsOf({ processes, jobs, prepare }: Release): readonly Program[] {
  return [...Object.values(processes), ...Object.values(jobs), ...(prepare ? [prepare] : [])];
}

/** The secrets of a release, the passwords of its databases, and what it has from env files. */
function sealedIn(release: Release): readonly string[] {
  return [
    ...Object.values(release.secrets),
    ...programsOf(release).flatMap(({ sealed = {}, sealedWords = {}, secretFiles = {} }) => [
      ...Object.values(sealed),
      ...Object.values(sealedWords),
      ...Object.values(secretFiles).flatMap((file) => file.sealed ?? []),
    ]),
  ];
}

export interface AppSecrets {
  readonly values: readonly string[];
  /** Of the app and its programs. An env file often has them as values, and a message is useless without them. */
  readonly names: readonly string[];
}

/**
 * `stored` are the sealed values in the shared records, which outlast a release that has failed. Null: this host cannot
 * open the values.
 */
export function secretsOfApp(
  state: AppsState | null,
  app: string,
  stored: readonly string[],
  keyFile: string | undefined,
): AppSecrets | null {
  const releases = appsOf(state).flatMap(({ name, specs }) => (name === app ? Object.values(specs) : []));
  const names = [app, ...releases.flatMap(({ processes, jobs }) => Object.keys({ ...processes, ...jobs }))];
  const wires = [...new Set([...stored, ...releases.flatMap(sealedIn)])];
  if (wires.length === 0) return releases.length === 0 ? null : { values: [], names };
  const read = keyFile === undefined ? null : readPrivateKeys(keyFile);
  if (read === null || 'problem' in read) return null;
  const files = releases.flatMap(programsOf).flatMap(({ secretFiles = {} }) => Object.values(secretFiles));
  const values = wires.flatMap((wire) => {
    const opened = openSecret([wire], read.keys, [app]);
    if ('reasons' in opened) return [];
    const isEncoded = files.some(({ sealed, base64 }) => base64 && sealed === wire);
    return isEncoded ? Buffer.from(opened.secret, 'base64').toString() : opened.secret;
  });
  return values.length < wires.length ? null : { values, names };
}

/** Without the values, nothing shows that the output is harmless, so it is left out. */
export function maskedAlert(alert: Alert, secrets: AppSecrets | null): Alert {
  if (secrets === null) return { ...alert, output: [] };
  const inOutput = secretMask(secrets.values);
  const inText = secretMask(secrets.values.filter((value) => !secrets.names.includes(value)));
  const { message, advice, output, symptoms, labels } = alert;
  return {
    ...alert,
    message: inText(message),
    advice: inText(advice),
    labels: Object.fromEntries(Object.entries(labels).map(([name, value]) => [name, inText(value)])),
    ...(output && { output: output.map((line) => inOutput(line, line.length >= longestLine)) }),
    ...(symptoms && { symptoms: symptoms.map((line) => inText(line)) }),
  };
}
