// Configures the provider, and logs browsers in through it.
import { randomBytes } from 'node:crypto';
import { openCredentials } from '../../../apps/model/credentials.ts';
import { uiObstacle } from '../../../apps/model/published-ui.ts';
import { errorText } from '../../../base/error-text.ts';
import { isObject, type Json } from '../../../base/json.ts';
import { anonymousCalls } from '../../../http/access/anonymous-calls.ts';
import { setCookie } from '../../../http/access/session.ts';
import { doubtText, expiryText, isValidName } from '../../../http/access/token.ts';
import { failable, type HttpReply, type HttpRequest, json, RequestFailure, type Route } from '../../../http/route.ts';
import { readPrivateKeys } from '../../../ssh/private-key.ts';
import { publicKeyLine } from '../../../ssh/public-key.ts';
import type { RecordStore } from '../../records/store.ts';
import type { LinkOptions } from '../sessions/links.ts';
import {
  type Account,
  accountIn,
  matchOf,
  membersIn,
  membersKind,
  type Provider,
  peopleIn,
  providerChecks,
  providerIn,
  providerKey,
  providerSessionMs,
} from './accounts.ts';
import {
  callbackPage,
  type LoginStart,
  type ProviderChange,
  type ProviderView,
  providerLoginPath,
  providerPath,
  providerStartPath,
} from './api.ts';
import {
  acceptedMethod,
  authorizationUrl,
  type Client,
  claimsOf,
  discover,
  failureText,
  isUnreachable,
} from './client.ts';
import type { OutageWatch } from './outage.ts';

export interface ProviderOptions extends Pick<LinkOptions, 'tokens' | 'ui' | 'peers' | 'startSession' | 'nowMs'> {
  readonly records: Pick<RecordStore, 'get' | 'all' | 'set' | 'setWithoutMajority'>;
  /** It opens the secret of the client. */
  readonly keyFile: string;
  readonly outages: Pick<OutageWatch, 'note'>;
}

/** Anybody can start a login. Those within this time share one request for the provider's metadata, also a failed one. */
const metadataMs = 5_000;
const otherWays = 'Tokens and "stellwerk ui link" still work.';

export function providerRoutes(options: ProviderOptions): readonly Route[] {
  const { records, keyFile, outages, nowMs } = options;
  const forVisitors = anonymousCalls(nowMs);
  let known: { readonly sealed: string; readonly atMs: number; readonly client: Promise<Client> } | null = null;

  function view(): ProviderView {
    const [provider, ui, read] = [providerIn(records), options.ui(), readPrivateKeys(keyFile)];
    const [key] = 'problem' in read ? [] : read.keys;
    return {
      provider: provider && { issuer: provider.issuer, clientId: provider.clientId, groupsClaim: provider.groupsClaim },
      redirectUri: ui && ui.url + callbackPage,
      publicKey: key === undefined ? null : publicKeyLine(key.publicKey),
    };
  }

  function secretOf(sealed: string): string {
    try {
      return openCredentials('login', sealed, keyFile);
    } catch (error) {
      throw new RequestFailure(409, errorText(error));
    }
  }

  async function tested(body: unknown): Promise<Provider> {
    const fields = isObject(body) ? body : {};
    const [wrong] = Object.entries(providerChecks).find(([name, check]) => !check(fields[name])) ?? [];
    if (wrong !== undefined) throw new RequestFailure(400, `${wrong} is missing or invalid`);
    const { issuer, clientId, groupsClaim, sealed } = fields as unknown as ProviderChange;
    const { redirectUri } = view();
    if (redirectUri === null) throw new RequestFailure(409, String(uiObstacle(null)));
    const method = await acceptedMethod({ issuer, clientId }, secretOf(sealed), redirectUri).catch((error: unknown) => {
      const advice = `Its /.well-known/openid-configuration must answer, and name exactly this issuer`;
      throw new RequestFailure(409, `this host cannot use ${issuer}: ${failureText(error)}. ${advice}`);
    });
    if (method === null) throw new RequestFailure(409, `${issuer} refuses the client ${clientId} with this secret`);
    const former = providerIn(records);
    const since = former?.issuer === issuer && former.clientId === clientId ? former.since : nowMs();
    return { issuer, clientId, groupsClaim, sealed, method, since };
  }

  async function change({ body }: HttpRequest): Promise<HttpReply> {
    const provider = isObject(body) && body.off === true ? null : await tested(body);
    const untold = await records.set({ [providerKey]: provider as unknown as Json });
    return json({ ...view(), untold });
  }

  async function connect({ browser }: HttpRequest) {
    const [provider, ui] = [providerIn(records), options.ui()];
    if (!browser?.isPublished || provider === null || ui === null)
      throw new RequestFailure(409, 'This address has no provider for logins.');
    const { issuer, sealed, method } = provider;
    if (known?.sealed !== sealed || nowMs() - known.atMs > metadataMs)
      known = { sealed, atMs: nowMs(), client: discover(provider, secretOf(sealed), method) };
    const client = await known.client.catch((error: unknown) => {
      outages.note(issuer, 'metadata', failureText(error));
      throw new RequestFailure(
        503,
        `The provider is not reachable from ${options.peers.self.hostname}: ${failureText(error)}. ${otherWays}`,
      );
    });
    outages.note(issuer, 'metadata', null);
    return { browser, provider, client, redirectUri: ui.url + callbackPage };
  }

  async function start(request: HttpRequest): Promise<HttpReply> {
    const { client, redirectUri } = await connect(request);
    const secret = randomBytes(32).toString('hex');
    return json({ url: await authorizationUrl(client, redirectUri, secret), secret } satisfies LoginStart);
  }

  /** Returns the name under which the account logs in. An account that has left its group loses its sessions. */
  async function admit(account: Account): Promise<string> {
    const { address } = account;
    const match = matchOf(account, peopleIn(records.all('people')), nowMs());
    if (match !== null && match.group === undefined) return match.person;
    const isTaken = options.tokens().some(({ name, sessionMs }) => name === address && sessionMs === undefined);
    const isMember = match !== null && isValidName(address) && !isTaken;
    const ended = membersIn(records).filter(([name, { at }]) => name === address || nowMs() - at > providerSessionMs);
    const changes = {
      ...Object.fromEntries(ended.map(([name]) => [`${membersKind}/${name}`, null])),
      ...(isMember && { [`${membersKind}/${address}`]: { ...match, at: nowMs() } as Json }),
    };
    // People must also log in while the hosts have no majority.
    if (Object.keys(changes).length > 0) await records.setWithoutMajority(changes);
    if (isMember) return address;
    const reason = match === null ? 'has no access to this cluster' : 'cannot be the name of a member of a group';
    const word = address.includes("'") ? `"${address}"` : address;
    const advice = `An administrator can admit it with: stellwerk users add NAME --email ${word}`;
    throw new RequestFailure(403, `${address} ${reason}. ${advice}`);
  }

  async function logIn(request: HttpRequest): Promise<HttpReply> {
    const { body, remoteAddress } = request;
    const { secret, query } = isObject(body) ? body : {};
    if (typeof secret !== 'string' || typeof query !== 'string')
      throw new RequestFailure(400, 'the body is {"secret", "query"}');
    // An outage of the provider is no failed attempt of this visitor.
    const { browser, provider, client, redirectUri } = await connect(request);
    const callback = Object.assign(new URL(redirectUri), { search: query });
    const claims = await forVisitors(remoteAddress, () =>
      claimsOf(client, callback, secret).catch((error: unknown) => {
        if (isUnreachable(error)) outages.note(provider.issuer, 'claims', failureText(error));
        throw new RequestFailure(401, `The provider has not confirmed the login: ${failureText(error)}.`);
      }),
    );
    outages.note(provider.issuer, 'claims', null);
    const account = accountIn(claims, provider.groupsClaim);
    if (typeof account === 'string') throw new RequestFailure(403, account);
    const name = await admit(account);
    const token = options.tokens().find((each) => each.name === name && each.sessionMs !== undefined);
    if (token === undefined) throw new RequestFailure(403, `The access of ${name} has just changed. Try again.`);
    const obstacle = token.isDoubted ? doubtText : expiryText(token, nowMs());
    if (obstacle !== null) throw new RequestFailure(403, obstacle);
    const headers = { 'set-cookie': setCookie(browser, options.startSession(token, browser)) };
    return { ...json({ name }), principal: name, headers };
  }

  function offer({ browser }: HttpRequest): HttpReply {
    const provider = browser?.isPublished ? providerIn(records) : null;
    return json({ name: provider && new URL(provider.issuer).hostname });
  }

  const forLogin = { access: 'open', isLogin: true } as const;
  return [
    {
      method: 'GET',
      path: providerPath,
      access: 'admin',
      summary: 'the provider of OpenID Connect, and the key that seals the secret of its client',
      handle: () => json(view()),
    },
    {
      method: 'POST',
      path: providerPath,
      access: 'admin',
      summary:
        '{"issuer", "clientId", "groupsClaim", "sealed"} → tests and stores the provider; {"off": true} → removes it',
      handle: failable(change),
    },
    { ...forLogin, method: 'GET', path: providerLoginPath, summary: 'the domain of the provider', handle: offer },
    {
      ...forLogin,
      method: 'POST',
      path: providerStartPath,
      summary: 'the address at which a browser logs in at the provider, and a secret for its return',
      handle: failable(start),
    },
    {
      ...forLogin,
      method: 'POST',
      path: providerLoginPath,
      summary: 'starts the session of a browser: {"secret", "query": the answer of the provider}',
      handle: failable(logIn),
    },
  ];
}
