import { sendAction } from '../../../apps/deployment/cluster/requests.ts';
import { type PublishedUi, uiObstacle } from '../../../apps/model/published-ui.ts';
import { call, callOrNull } from '../../../client/call.ts';
import { clockOf, type WaitClock } from '../../../client/clock.ts';
import type { Cluster } from '../../../client/cluster.ts';
import { exits, PartlyDone, UsageError } from '../../../client/exits.ts';
import { patient } from '../../../client/patient.ts';
import { poll } from '../../../client/poll.ts';
import { pathOf } from '../../../http/endpoint.ts';
import { connectorTo, fetchFailure } from '../../../http/proxy/fetch.ts';
import { progressLine } from '../../../terminal/progress-line.ts';
import { warn } from '../../../terminal/tell.ts';
import type { Session } from '../session.ts';

export interface PublishOptions {
  /** Empty: all addresses. */
  readonly allow?: readonly string[];
  readonly off: boolean;
  /** ms */
  readonly deadline: number;
}

/** A start or a reload of nginx takes less, including the pause between reloads. */
const reloadMs = 30_000;
const visitMs = 5_000;

export async function publishUi(session: Session, named: string | undefined, options: PublishOptions): Promise<number> {
  const { cluster, print } = session;
  const { allow, off, deadline } = options;
  const before = await publishedIn(cluster);
  if (!off && named === undefined && allow === undefined) return show(session, before);
  const domain = off ? undefined : (named ?? before?.domain);
  if (!off && domain === undefined) throw new UsageError('the web UI is not published; name its domain');

  const { note } = await sendAction(cluster, 'hosts', {
    action: 'publish-ui',
    ...(domain && { domain }),
    ...(allow && { allow }),
  });
  if (note !== undefined) warn(note);
  if (before !== null && !off && before.domain !== domain)
    warn(
      `this ends ${before.url} with its sessions, and apps can claim that name. To return: stellwerk ui publish ${before.domain}`,
    );
  const check = () => sendAction(cluster, 'hosts', { action: 'check-ui' });
  const { behind = [], lost = [] } = await waitFor(
    clockOf(cluster),
    'the routers',
    deadline,
    check,
    (answer) => answer.behind === undefined,
  );
  const ui = await waitFor(
    clockOf(cluster),
    'the certificate',
    deadline,
    () => publishedIn(cluster),
    (now) => {
      return now?.domain === domain && (now === null || uiObstacle(now) === null || now.certificate?.problem != null);
    },
  );
  if (ui?.domain !== domain)
    throw new PartlyDone('the leader has accepted the change, but this host does not show it. See: stellwerk status');
  if (ui !== null && ui.url !== before?.url) await warnOfProvider(cluster);
  const missing = [...behind, ...lost];
  if (missing.length > 0)
    warn(`the router of ${missing.join(', ')} has not confirmed the change. See: stellwerk status`);
  if (ui === null)
    print(
      { published: null },
      `The web UI is not published.${before ? ` The sessions at ${before.url} have ended.` : ''}`,
    );
  const code = ui === null ? exits.fine : await show(session, ui, before?.domain !== domain);
  return missing.length === 0 ? code : exits.partly;
}

async function warnOfProvider(cluster: Cluster): Promise<void> {
  const { provider, redirectUri } = (await callOrNull(cluster, 'GET /v1/provider')) ?? {};
  if (provider && redirectUri)
    warn(`logins through ${provider.issuer} need the redirect URI ${redirectUri} now. Register it at the provider`);
}

async function publishedIn(cluster: Cluster): Promise<PublishedUi | null> {
  return (await call(patient(cluster), 'GET /v1/ui')).published;
}

/** Returns the last value, also at the deadline. */
async function waitFor<T>(
  clock: WaitClock,
  what: string,
  ms: number,
  read: () => Promise<T>,
  isFinal: (value: T) => boolean,
): Promise<T> {
  const line = progressLine(process.stderr);
  line.show(`Waiting for ${what}`);
  return poll(clock, ms, read, isFinal, 1_000).finally(line.clear);
}

async function show({ cluster, print }: Session, ui: PublishedUi | null, isNew = false): Promise<number> {
  if (ui === null) {
    print({ published: null }, 'The web UI is not published. To publish it: stellwerk ui publish DOMAIN');
    return exits.fine;
  }
  const clients = ui.allow === null ? 'all addresses' : ui.allow.join(', ');
  const obstacle = uiObstacle(ui);
  if (obstacle !== null) {
    print({ published: ui }, `The web UI will be at ${ui.url}, for ${clients}.`, obstacle);
    return exits.partly;
  }
  // The routers load a new certificate a moment after it is issued, and refuse the name until then.
  const failure = await waitFor(
    clockOf(cluster),
    ui.url,
    isNew ? reloadMs : 0,
    () => visit(ui.url),
    (text) => !text?.includes('ERR_SSL'),
  );
  print(
    { published: ui, failure },
    `The web UI is published at ${ui.url}, for ${clients}.`,
    'To log in: stellwerk ui link',
  );
  if (failure !== null) warn(`this computer cannot open it: ${failure}`);
  if (ui.certificate?.problem) warn(`its certificate: ${ui.certificate.problem}`);
  const { link } = (await callOrNull(cluster, 'GET /v1/notify')) ?? {};
  if (link?.isChosen && link.base !== ui.url)
    warn(`notifications link to ${link.base}. To change that: stellwerk receivers link --remove`);
  return exits.fine;
}

/** Null: an agent asks for a login there. */
async function visit(url: string): Promise<string | null> {
  const connector = connectorTo(url + pathOf('GET /v1/session'));
  try {
    const reply = await connector.fetch({
      method: 'GET',
      headers: {},
      body: null,
      signal: AbortSignal.timeout(visitMs),
    });
    const text = await reply.text();
    if (reply.status === 401 && reply.headers.get('www-authenticate') === 'Bearer') return null;
    if (reply.status === 404)
      return 'status 404. Does the name point elsewhere, or does a host have its own templates/stellwerk/router?';
    return reply.headers.get('content-type') === 'text/plain' ? text.trim().slice(0, 200) : `status ${reply.status}`;
  } catch (error) {
    return fetchFailure(error as Error) + connector.note;
  } finally {
    await connector.close();
  }
}
