// Keeps the token of a command from connections that others can read.
import { hostOf } from '../base/address.ts';
import { clearTextVariable, isTrustedPath } from '../http/clear-text.ts';
import type { ClientReply } from './agent.ts';
import { UsageError } from './exits.ts';
import type { Link } from './link.ts';
import { agentUrl, isSshTarget } from './target.ts';

/** `allowed` are the targets for which the user has accepted clear text. */
export function mayGetToken(url: string, allowed: readonly string[] = []): boolean {
  return (
    isTrustedPath(url) || allowed.some((target) => !isSshTarget(target) && agentUrl(target) === new URL(url).origin)
  );
}

/** For a link that lacks the user's token. It works if the agent lets anybody read, and otherwise says why it does not. */
export function withoutToken(link: Link, url: string): Link {
  const explained = (reply: ClientReply): ClientReply => {
    if (reply.status === 401) throw clearTextRefusal(url);
    return reply;
  };
  return {
    ...link,
    get: (...words) => link.get(...words).then(explained),
    post: (...words) => link.post(...words).then(explained),
  };
}

export function clearTextRefusal(url: string): UsageError {
  const { host, hostname } = new URL(url);
  return new UsageError(
    [
      `${host}: your token was not sent, because this connection is not encrypted. Use:  --to ssh://deploy@${hostname}`,
      `If nobody else can read this network, allow it for that cluster:  stellwerk clusters add NAME ${host} --allow-clear-text`,
      `A script can set ${clearTextVariable}=${hostOf(host)} instead.`,
    ].join('\n'),
  );
}
