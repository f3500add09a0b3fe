// The URLs that `stellwerk receivers add` accepts. No error quotes a URL, because it is usually the only credential.

export const receiverKinds = [
  'slack',
  'discord',
  'ntfy',
  'telegram',
  'google-chat',
  'smtp',
  'webhook',
  'alertmanager',
  'heartbeat',
] as const;
export type ReceiverKind = (typeof receiverKinds)[number];

const longestUrl = 2_000;
const smtpForm = 'smtp://USER:PASSWORD@HOST:PORT?to=ADDRESS&from=ADDRESS';
const telegramForm = 'https://api.telegram.org/botTOKEN/sendMessage?chat_id=ID';

const byHost: readonly (readonly [RegExp, ReceiverKind])[] = [
  // The URLs of workflows take only their own variables.
  [/^hooks\.slack(-gov)?\.com\/services\//, 'slack'],
  [/^(\w+\.)?discord(app)?\.com\/api\/(v\d+\/)?webhooks\/\d+\/[\w-]+\/?$/, 'discord'],
  [/^ntfy\./, 'ntfy'],
  [/^api\.telegram\.org\//, 'telegram'],
  [/^chat\.googleapis\.com\//, 'google-chat'],
];

/** `given` replaces the kind that follows from the URL. Throws an Error that says what is wrong. */
export function checkedKind(text: string, given?: ReceiverKind): ReceiverKind {
  if (text.length > longestUrl) throw new Error(`the URL has more than ${longestUrl} characters`);
  if (!/^(https?|smtps?):\/\/[^\s/?][^\s#]*$/.test(text) || !URL.canParse(text)) {
    throw new Error(`expected https://HOST/PATH or ${smtpForm}, with special characters in a password as %XX`);
  }
  const url = new URL(text);
  const isMail = url.protocol.startsWith('smtp');
  const known = byHost.find(([pattern]) => pattern.test(url.hostname + url.pathname))?.[1];
  const kind = given ?? (isMail ? 'smtp' : (known ?? 'webhook'));
  if (isMail !== (kind === 'smtp')) throw new Error(`the format ${kind} needs ${isMail ? 'an HTTP URL' : smtpForm}`);
  if (kind === 'smtp') mailSettings(text);
  if (kind === 'ntfy') ntfyTarget(text);
  if (kind === 'telegram') telegramTarget(text);
  return kind;
}

/** ntfy takes JSON only at its root, with the topic in the body. */
export function ntfyTarget(text: string): { readonly url: string; readonly topic: string } {
  const url = new URL(text);
  const [, root, topic] = /^(.*\/)([\w-]{1,64})\/?$/.exec(url.pathname) ?? [];
  if (root === undefined || topic === undefined)
    throw new Error('the topic is missing; expected https://ntfy.sh/TOPIC');
  url.pathname = root;
  return { url: url.href, topic };
}

export function telegramTarget(text: string): {
  readonly url: string;
  readonly chat: string;
  readonly thread?: number;
} {
  const url = new URL(text);
  const [, bot] = /^(.*\/bot\d+:[\w-]+)(?:\/(?:sendMessage)?)?$/.exec(url.pathname) ?? [];
  const [chat, thread] = [url.searchParams.get('chat_id'), url.searchParams.get('message_thread_id')];
  if (bot === undefined || !chat) throw new Error(`the token or the chat is missing; expected ${telegramForm}`);
  if (thread !== null && !/^\d+$/.test(thread)) throw new Error('message_thread_id: expected a number');
  [url.pathname, url.search] = [`${bot}/sendMessage`, ''];
  return { url: url.href, chat, ...(thread !== null && { thread: Number(thread) }) };
}

export interface MailSettings {
  readonly host: string;
  readonly port: number;
  readonly tls: 'implicit' | 'starttls' | 'off';
  readonly login: { readonly user: string; readonly pass: string } | null;
  readonly from: string;
  readonly to: readonly string[];
}

const addressPattern = /^[\w.!#$%&'*+/=?^`{|}~-]+@[a-z\d][a-z\d.-]*$/i;

export function mailSettings(text: string): MailSettings {
  const { protocol, hostname, port, username, password, searchParams } = new URL(text);
  const unknown = [...searchParams.keys()].some((name) => !['to', 'from', 'tls'].includes(name));
  if (unknown) throw new Error('an SMTP URL has only the parameters to, from and tls');
  // A query turns the + of an address into a space.
  const addresses = (name: string) => searchParams.getAll(name).flatMap((each) => each.replaceAll(' ', '+').split(','));
  const login = username === '' ? null : { user: decoded(username), pass: decoded(password) };
  const to = addresses('to');
  const [from = login?.user.includes('@') ? login.user : (to[0] ?? '')] = addresses('from');
  if (to.length === 0) throw new Error(`the recipient is missing; expected ${smtpForm}`);
  if (!to.every((each) => addressPattern.test(each))) throw new Error('to: expected addresses such as ops@example.com');
  if (!addressPattern.test(from)) throw new Error('from: expected an address such as stellwerk@example.com');
  const isImplicit = protocol === 'smtps:' || port === '465';
  if (searchParams.has('tls') && (isImplicit || searchParams.get('tls') !== 'off'))
    throw new Error('tls: the only value is off, and smtps:// and port 465 always use TLS');
  return {
    host: hostname.replace(/[[\]]/g, ''),
    port: Number(port) || (isImplicit ? 465 : 587),
    tls: isImplicit ? 'implicit' : searchParams.has('tls') ? 'off' : 'starttls',
    login,
    from,
    to,
  };
}

function decoded(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    throw new Error('write a % in the user or the password as %25');
  }
}
