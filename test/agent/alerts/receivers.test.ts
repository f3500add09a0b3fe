import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { describe, expect, it, onTestFinished } from 'vitest';
import { chatRequests } from '../../../src/features/alerts/agent/receivers/chats.ts';
import { messageOf } from '../../../src/features/alerts/agent/receivers/message.ts';
import { type Outcome, pacedSender, sendOnce } from '../../../src/features/alerts/agent/receivers/send.ts';
import { checkedKind, mailSettings } from '../../../src/features/alerts/receivers/address.ts';
import { context, crash, receiverOf } from './examples.ts';

const telegram = 'https://api.telegram.org/bot12:TOKEN-a/sendMessage?chat_id=-34&message_thread_id=5';

describe('a URL', () => {
  it.each([
    ['https://hooks.slack.com/services/T0/B0/x', 'slack'],
    ['https://discord.com/api/webhooks/1/a-b?thread_id=2', 'discord'],
    ['https://discord.com/api/webhooks/1/a-b/slack', 'webhook'],
    ['https://ntfy.sh/topic', 'ntfy'],
    [telegram, 'telegram'],
    ['https://chat.googleapis.com/v1/spaces/A/messages?key=k&token=t', 'google-chat'],
    ['smtps://u:p@mail.example.com?to=a@example.com', 'smtp'],
    ['https://hooks.slack.com.example.com/services/x', 'webhook'],
  ])('%s has the format %s', (url, kind) => expect(checkedKind(url)).toBe(kind));

  it.each([
    ['hooks.slack.com/SECRET', 'expected https://'],
    ['smtp://u:SECRET#@mail?to=a@b', 'as %XX'],
    ['smtp://u:SECRET%@mail?to=a@b', 'as %25'],
    ['smtp://u:SECRET@mail', 'the recipient is missing'],
    ['smtp://u:SECRET@mail?to=a@b%0D%0ABcc:c@d', 'to: expected addresses'],
    ['smtp://mail?to=a@b&password=SECRET', 'only the parameters'],
    ['https://u:SECRET@ntfy.sh/', 'the topic is missing'],
    ['https://api.telegram.org/bot1:SECRET/sendMessage', 'the chat is missing'],
  ])('%s is refused without a quote', (url, advice) => {
    expect(() => checkedKind(url)).toThrow(advice);
    expect(() => checkedKind(url)).not.toThrow('SECRET');
  });

  it('of SMTP needs only a host and a recipient', () => {
    expect(mailSettings('smtp://me%40example.com:p%2Fw@[::1]?to=a+x@example.com,b@example.com')).toEqual({
      ...{ host: '::1', port: 587, tls: 'starttls', login: { user: 'me@example.com', pass: 'p/w' } },
      ...{ from: 'me@example.com', to: ['a+x@example.com', 'b@example.com'] },
    });
  });
});

describe('a message', () => {
  it('has the symptoms, the advice, the output and two ways to the page', () => {
    expect(messageOf([crash()], context)).toEqual({
      level: 'error',
      title: '[error] shop/web keeps failing: exit code 1',
      details: 'on n1, n2\nRead its log.\nSince 2026-12-24 03:00:00 UTC.\nCluster main. Through ssh: stellwerk ui shop',
      output: 'starting\nthe database refuses connections',
      link: 'http://10.0.0.1:8379/app?name=shop',
    });
  });

  const bodies = (given: string, count = 1) => {
    const notification = crash({ message: given, advice: given, output: [given], symptoms: [given] });
    const message = messageOf(Array(count).fill(notification), context);
    const bodyOf = (kind: keyof typeof chatRequests, url = 'https://example.com/topic') =>
      JSON.parse(JSON.stringify(chatRequests[kind](url, message).body));
    return {
      ...{ slack: bodyOf('slack'), discord: bodyOf('discord'), ntfy: bodyOf('ntfy') },
      ...{ telegram: bodyOf('telegram', telegram), google: bodyOf('google-chat') },
    };
  };

  it('makes no mention, link or markup of the text of an app', () => {
    const given = '<!channel> <users/all> @everyone ``` [a](b) </pre> *b*';
    const { slack, discord, telegram, google } = bodies(`\x1b[31m${given}\u202e`);
    expect(slack.text).toBe('[error] &lt;!channel&gt; &lt;users/all&gt; @\u2060everyone ``` [a](b) &lt;/pre&gt; *b*');
    expect(slack.blocks[0].elements[1]).toEqual({
      type: 'rich_text_preformatted',
      elements: [{ type: 'text', text: given }],
    });
    expect(discord.allowed_mentions).toEqual({ parse: [] });
    expect(discord.content).toContain('\\[a\\](b) \\</pre\\> \\*b\\*');
    expect(discord.embeds[0].description.match(/```/g)).toHaveLength(2);
    expect(telegram).toMatchObject({ chat_id: '-34', message_thread_id: 5, parse_mode: 'HTML' });
    expect(telegram.text.match(/<[^>]*>/g)).toEqual(['<b>', '</b>', '<pre>', '</pre>']);
    expect(telegram.text.replace(/<pre>.*<\/pre>/s, '')).not.toMatch(/@\w/);
    expect(google.text).not.toContain('<');
    expect(google.text.match(/```/g)).toHaveLength(2);
  });

  it.each(['*', '<', '"', '€', '😀', 'a😀', '@a '])(
    'with any number of %s fits the limits of each service',
    (letter) => {
      for (const count of [1, 10]) {
        const all = bodies(letter.repeat(9_000), count);
        const { slack, discord, ntfy, telegram, google } = all;
        expect(JSON.stringify(slack.blocks).length).toBeLessThan(6_000);
        expect(discord.content.length).toBeLessThanOrEqual(2_000);
        expect(discord.embeds[0].description.length).toBeLessThanOrEqual(4_096);
        expect(Buffer.byteLength(ntfy.message)).toBeLessThan(4_096);
        expect(Buffer.byteLength(JSON.stringify(ntfy))).toBeLessThan(8_192);
        expect(telegram.text.replace(/<[^>]*>/g, '').replace(/&\w+;/g, '&').length).toBeLessThanOrEqual(4_096);
        expect(Buffer.byteLength(JSON.stringify(google))).toBeLessThan(32_000);
        // JSON.stringify escapes only halves of characters in this way.
        expect(JSON.stringify(all)).not.toMatch(/\\ud[89a-f]/);
      }
    },
  );
});

describe('a request', () => {
  async function server(status: number, headers = {}) {
    const asked: { method: string | undefined; url: string | undefined; body: string }[] = [];
    const http = createServer(async (request, reply) => {
      asked.push({ method: request.method, url: request.url, body: await text(request) });
      reply.writeHead(status, headers).end(`unknown token ${request.url?.split('/').at(-1)}`);
    });
    await once(http.listen(0, '127.0.0.1'), 'listening');
    onTestFinished(() => void http.close().closeAllConnections());
    return { asked, origin: `http://127.0.0.1:${(http.address() as AddressInfo).port}` };
  }
  const { signal } = new AbortController();

  it('to a webhook has the link, and the output unless the receiver declines it', async () => {
    const { asked, origin } = await server(200);
    for (const output of [true, false])
      await sendOnce(receiverOf('webhook', origin, { output }), [crash()], context, signal);
    const [full, brief] = asked.map(({ body }) => JSON.parse(body).alerts[0]);
    expect(full).toMatchObject({
      labels: { app: 'shop' },
      annotations: { output: 'starting\nthe database refuses connections', symptoms: 'on n1, n2' },
      generatorURL: 'http://10.0.0.1:8379/app?name=shop',
    });
    expect(brief.annotations).not.toHaveProperty('output');
  });

  it('has the method and the path that its service expects', async () => {
    const { asked, origin } = await server(200);
    const paths = {
      ntfy: '/push/topic',
      discord: '/hook?thread_id=1',
      telegram: '/bot1:a?chat_id=2',
      heartbeat: '/ping',
    };
    for (const kind of ['ntfy', 'discord', 'telegram', 'heartbeat'] as const)
      await sendOnce(receiverOf(kind, origin + paths[kind]), [crash()], context, signal);
    expect(asked.map(({ method, url }) => `${method} ${url}`)).toEqual([
      'POST /push/',
      'POST /hook?thread_id=1&wait=true',
      'POST /bot1:a/sendMessage',
      'GET /ping',
    ]);
  });

  it('that is refused does not reveal the token', async () => {
    const { origin } = await server(429, { 'retry-after': '30' });
    const outcome = await sendOnce(receiverOf('slack', `${origin}/services/T0/LONGSECRET`), [crash()], context, signal);
    expect(outcome).toEqual({ isSent: false, error: '429: unknown token ***', afterMs: 30_000 });
  });

  it('to a chat waits after a message, and longer after each failure', async () => {
    let nowMs = 0;
    const [sent, refused] = [
      { isSent: true, error: null },
      { isSent: false, error: '403' },
    ];
    const outcomes: Outcome[] = [sent, refused, refused, { ...refused, afterMs: 60_000 }, sent];
    const times: number[] = [];
    const send = pacedSender(
      async () => outcomes[times.push(nowMs) - 1] ?? sent,
      () => nowMs,
      async (ms) => (nowMs += ms),
    );
    const receiver = receiverOf('slack', 'u');
    await send(receiver, []);
    while ((await send(receiver, [])) === '403') nowMs += 1_000;
    expect(times).toEqual([0, 1_100, 6_100, 16_100, 76_100]);
  });
});
