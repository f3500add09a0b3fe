// The requests of chat and push services. Text from apps must cause no mention, no link and no formatting.
import { ntfyTarget, telegramTarget } from '../../receivers/address.ts';
import type { Message } from './message.ts';

export interface ChatRequest {
  readonly url: string;
  readonly body: unknown;
}

export const chatRequests = { slack, discord, ntfy, telegram, 'google-chat': googleChat } as const;

function withEntities(text: string): string {
  return text.replaceAll('&', '&amp;').replaceAll('<', '&lt;').replaceAll('>', '&gt;');
}

function joined(...parts: readonly (string | null)[]): string {
  return parts.filter(Boolean).join('\n');
}

/** A backquote could end the block, and neither service has an escape for it there. */
function codeBlock(text: string): string {
  return text && `\`\`\`\n${text.replaceAll('`', 'ˋ')}\n\`\`\``;
}

/** Slack does not interpret the text elements of a rich text block. `text` is for push notifications. */
function slack(url: string, { title, details, output, link }: Message): ChatRequest {
  const section = (...elements: readonly object[]) => ({ type: 'rich_text_section', elements });
  const elements = [
    section({ type: 'text', text: title, style: { bold: true } }, { type: 'text', text: `\n${details}\n` }),
    ...(output === '' ? [] : [{ type: 'rich_text_preformatted', elements: [{ type: 'text', text: output }] }]),
    ...(link === null ? [] : [section({ type: 'link', url: link })]),
  ];
  const text = withEntities(withoutMentions(title));
  return { url, body: { text, mrkdwn: false, unfurl_links: false, blocks: [{ type: 'rich_text', elements }] } };
}

const colours: Readonly<Record<Message['level'], number>> = {
  critical: 0xc62828,
  error: 0xc62828,
  warning: 0xf9a825,
  resolved: 0x2e7d32,
  event: 0x1565c0,
};

/** `content` may have 2 000 characters, and a description 4 096. */
function discord(address: string, { level, title, details, output, link }: Message): ChatRequest {
  const escaped = (text: string): string => text.replace(/[\\*_~`|<>[\]#-]/g, '\\$&');
  const url = new URL(address);
  // Otherwise Discord reports no error for a message that it does not save.
  url.searchParams.set('wait', 'true');
  const description = joined(escaped(details), codeBlock(output), link);
  return {
    url: url.href,
    body: {
      content: escaped(title),
      embeds: [{ description, color: colours[level] }],
      allowed_mentions: { parse: [] },
    },
  };
}

const ntfyLevels: Readonly<Record<Message['level'], readonly [priority: number, emoji: string]>> = {
  critical: [5, 'rotating_light'],
  error: [4, 'rotating_light'],
  warning: [3, 'warning'],
  resolved: [2, 'white_check_mark'],
  event: [2, 'information_source'],
};
/** ntfy takes a message of 4 096 bytes in a request of twice that size, in which JSON may double each character. */
const maxNtfyBytes = 3_000;

function ntfy(address: string, { level, title, details, output, link }: Message): ChatRequest {
  const { url, topic } = ntfyTarget(address);
  const [priority, emoji] = ntfyLevels[level];
  const text = joined(details, output && `\n${output}`) || title;
  const { read } = new TextEncoder().encodeInto(text, new Uint8Array(maxNtfyBytes));
  const message = text.slice(0, read);
  return { url, body: { topic, title, message, priority, tags: [emoji], ...(link !== null && { click: link }) } };
}

/** An invisible character separates the @ from the name. */
function withoutMentions(text: string): string {
  return text.replace(/(?<![a-z\d])@(?=\w)/gi, '@\u2060');
}

/** A text may have 4 096 characters without its markup. Telegram finds mentions everywhere but in code. */
function telegram(address: string, { level, title, details, output, link }: Message): ChatRequest {
  const { url, chat, thread } = telegramTarget(address);
  const text = joined(
    `<b>${withEntities(withoutMentions(title))}</b>`,
    withEntities(withoutMentions(details)),
    output && `<pre>${withEntities(output)}</pre>`,
    link && withEntities(link),
  );
  return {
    url,
    body: {
      chat_id: chat,
      message_thread_id: thread,
      text,
      parse_mode: 'HTML',
      link_preview_options: { is_disabled: true },
      disable_notification: level === 'event',
    },
  };
}

const lookAlikes: Readonly<Record<string, string>> = { '*': '∗', '~': '∼', '`': 'ˋ', _: 'ˍ' };

/** A message may have 32 000 bytes. Its text has no escapes, so similar characters replace those of the markup. */
function googleChat(url: string, { title, details, output, link }: Message): ChatRequest {
  // <users/all> is a mention, and <URL|TEXT> a link.
  const withoutTags = (text: string): string => text.replaceAll('<', '‹');
  const plain = (text: string): string =>
    withoutTags(text).replace(/[*~`]|(?<![a-z\d])_|_(?![a-z\d])/gi, (found) => lookAlikes[found] ?? found);
  return { url, body: { text: joined(`*${plain(title)}*`, plain(details), codeBlock(withoutTags(output)), link) } };
}
