// The releases that depend on a key which a person loses.

import { sendAction } from '../../../apps/deployment/cluster/requests.ts';
import { groupBy } from '../../../base/group-by.ts';
import { inSteps, partlyDoneText } from '../../../cli/remote/interrupt.ts';
import { call } from '../../../client/call.ts';
import type { Cluster } from '../../../client/cluster.ts';
import type { BodyOf } from '../../../http/endpoint.ts';
import type { SignedQuestion, SignedView } from '../people-api.ts';

const longestMs = 120_000;

export async function signedBy(
  cluster: Cluster,
  name: string,
  body: BodyOf<'POST /v1/people/:name/signed'>,
): Promise<SignedView> {
  return call(cluster, 'POST /v1/people/:name/signed', { params: { name }, body, timeoutMs: longestMs });
}

function releaseLines({ releases }: SignedView): readonly string[] {
  return [...groupBy(releases, ({ app }) => app)].map(
    ([app, own]) =>
      `  ${app}: ${own.map(({ number, isServing }) => `r${number}${isServing ? ' (serves)' : ''}`).join(', ')}`,
  );
}

export function remainingLines(name: string, view: SignedView): readonly string[] {
  if (view.releases.length === 0) return [];
  return [
    view.staysValid
      ? `These releases have the signature of ${name}, and stay valid:`
      : `These releases have the signature of ${name}. A host that joins or returns refuses them, so deploy their apps again:`,
    ...releaseLines(view),
    `If the key was stolen, distrust them:  stellwerk users distrust ${name}`,
  ];
}

export function stoppingApps({ releases }: SignedView): readonly string[] {
  return releases.flatMap(({ app, isServing }) => (isServing ? app : []));
}

export function distrustLines(view: SignedView): readonly string[] {
  if (view.releases.length === 0)
    return view.keys.length === 0 ? [] : [`No kept release depends on ${view.keys.join(', ')}.`];
  const apps = stoppingApps(view);
  return [
    'These releases can never run again:',
    ...releaseLines(view),
    apps.length === 0
      ? 'No app stops.'
      : `These apps stop until their next deployment or rollback, and keep their volumes: ${apps.join(', ')}`,
  ];
}

/** What a thief may have left that is part of no release. */
export function leftoverLines(name: string, { secrets = [], locks = [] }: SignedView): readonly string[] {
  return [
    ...(secrets.length === 0
      ? []
      : [
          `${name} has set these secrets, and the next deployment gets them. Set them again, or remove them:`,
          ...secrets.map(({ app, name: secret }) => `  stellwerk secrets remove ${app} ${secret}`),
        ]),
    ...locks.map((app) => `${name} has locked ${app}. To release the lock:  stellwerk apps unlock ${app}`),
  ];
}

/** The images go last, because they are the only evidence for a second attempt. Returns what to do next. */
export async function distrust(
  cluster: Cluster,
  name: string,
  question: SignedQuestion,
): Promise<{ readonly view: SignedView; readonly notes: readonly string[] }> {
  const view = await signedBy(cluster, name, question);
  const notes: string[] = [];
  await inSteps(partlyDoneText, async () => {
    for (const [app, own] of groupBy(view.releases, (release) => release.app)) {
      const { note } = await sendAction(cluster, app, {
        action: 'distrust',
        releases: own.map(({ number }) => number),
      });
      if (note !== undefined) notes.push(note);
    }
    await signedBy(cluster, name, { ...question, remove: true });
  });
  return { view, notes };
}
