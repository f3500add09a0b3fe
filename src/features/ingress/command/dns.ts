import { sealCredentials } from '../../../apps/model/credentials.ts';
import { appsWildcard, readVariables } from '../../../cli/apps/dns-options.ts';
import { changeMs } from '../../../cli/apps/orders.ts';
import { inSteps } from '../../../cli/remote/interrupt.ts';
import type { RemoteOptions, WaitOptions } from '../../../cli/remote/options.ts';
import type { Session } from '../../../cli/remote/session.ts';
import { call } from '../../../client/call.ts';
import { clockOf } from '../../../client/clock.ts';
import { exits } from '../../../client/exits.ts';
import { poll } from '../../../client/poll.ts';
import { plainText } from '../../../terminal/plain.ts';
import { progressLine } from '../../../terminal/progress-line.ts';
import { type DnsPlan, type IngressView, ingressCredentials, type NameStatus, type ProviderCode } from '../api.ts';
import { ingressView, nameText, troubleLines } from './view.ts';

export interface DnsOptions extends WaitOptions {
  readonly credentials?: string;
  /** ms */
  readonly ttl?: number;
  readonly plan: boolean;
  readonly remove: boolean;
}

export interface RouterOptions extends RemoteOptions {
  readonly undo: boolean;
}

export async function setProvider(
  session: Session,
  code: ProviderCode,
  given: readonly string[],
  options: DnsOptions,
): Promise<number> {
  const { cluster, print } = session;
  const { plan, remove, credentials, ttl } = options;
  if (remove) {
    const { dropped } = await call(cluster, 'POST /v1/ingress/dns', { body: { code, remove }, timeoutMs: changeMs });
    print(
      { code, removed: true, dropped },
      `The provider ${code} and its credentials are deleted.`,
      droppedText(dropped),
    );
    return exits.fine;
  }
  const names =
    given.length > 0 ? given.map((name) => name.toLowerCase().replace(/\.$/, '')) : [await appsWildcard(session)];
  const { publicKey } = await ingressView(cluster);
  if (publicKey === null) throw new Error('this host is not set up for apps; run there: stellwerk setup');
  const variables = code === 'hook' && credentials === undefined ? '{}' : await readVariables(credentials);
  const sealed = sealCredentials(ingressCredentials, variables, publicKey);
  const body = { code, names, sealed, plan, ...(ttl !== undefined && { ttl: ttl / 1000 }) };
  const answer = await call(cluster, 'POST /v1/ingress/dns', { body, timeoutMs: changeMs });
  process.stderr.write(plainText(answer.changes.filter(({ isUnserved }) => isUnserved).map(unservedText)));
  const dropped = answer.dropped.length === 0 ? [] : [droppedText(answer.dropped)];
  print({ code, ...answer }, ...answer.changes.map(changeText), ...dropped, ...(plan ? ['Nothing was changed.'] : []));
  return plan
    ? exits.fine
    : inSteps('The provider is set. See: stellwerk ingress', () => awaitNames(session, code, options.deadline));
}

function unservedText({ name }: DnsPlan['changes'][number]): string {
  return `warning: No app of this site has the domain ${name}, so requests for it may fail at the added addresses. Deploy the app or its standby here.`;
}

function droppedText(names: readonly string[]): string {
  return `The records of ${names.join(', ')} stay as they are, and no longer follow the routers.`;
}

function changeText({ name, added, kept, removed, foreign, isStandby }: DnsPlan['changes'][number]): string {
  const parts = Object.entries({ add: added, keep: kept, remove: removed, 'leave alone': foreign });
  const texts = parts.flatMap(([verb, ips]) => (ips.length === 0 ? [] : `${verb} ${ips.join(', ')}`));
  if (isStandby) texts.push('this site enters the name when its apps run here');
  return `${name}: ${texts.join('; ') || 'no router is ready'}`;
}

async function awaitNames({ cluster, print }: Session, code: ProviderCode, deadline: number): Promise<number> {
  const progress = progressLine(process.stderr);
  progress.show(`waiting for ${code}`);
  const namesOf = ({ dns }: IngressView): readonly NameStatus[] =>
    dns?.names.filter(({ provider }) => provider === code) ?? [];
  const isSettled = (view: IngressView, isDone: (name: NameStatus) => boolean): boolean => {
    const wanted = view.providers.find((each) => each.code === code)?.names ?? [];
    return wanted.every((name) => namesOf(view).some((each) => each.name === name && isDone(each)));
  };
  const view = await poll(
    clockOf(cluster),
    deadline,
    () => ingressView(cluster),
    (now) => isSettled(now, ({ isCurrent, problem }) => isCurrent || problem !== null),
  ).finally(progress.clear);
  const isFine = isSettled(
    view,
    ({ isCurrent, listed, isStandby }) => isCurrent && Boolean(listed?.length || isStandby),
  );
  print(
    { code, names: namesOf(view) },
    isFine ? 'These names follow the ready routers:' : `The provider ${code} is set, but not all names follow:`,
    ...namesOf(view).map((each) => `  ${nameText(each)}`),
    ...troubleLines({ ...view, addresses: [] }),
  );
  return isFine ? exits.fine : exits.partly;
}

export async function setRouter(session: Session, host: string, ips: readonly string[]): Promise<number> {
  await call(session.cluster, 'POST /v1/ingress/router', { body: { host, addresses: ips }, timeoutMs: changeMs });
  const { addresses = [] } =
    (await ingressView(session.cluster)).routers.find(({ hostname }) => hostname === host) ?? {};
  session.print(
    { host, addresses },
    addresses.length === 0
      ? `${host} has no public address.`
      : `The addresses of ${host} for DNS: ${addresses.join(', ')}`,
  );
  return exits.fine;
}
