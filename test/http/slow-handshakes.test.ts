import { spawn } from 'node:child_process';
import dns from 'node:dns';
import { once } from 'node:events';
import { getDefaultAutoSelectFamilyAttemptTimeout, setDefaultAutoSelectFamilyAttemptTimeout } from 'node:net';
import { afterEach, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { errorText } from '../../src/base/error-text.ts';
import { post } from '../../src/cantal/sinks/push/post.ts';
import { agentClient } from '../../src/client/agent.ts';
import { sendMail } from '../../src/features/alerts/agent/receivers/mail.ts';
import { messageOf } from '../../src/features/alerts/agent/receivers/message.ts';
import { httpClient } from '../../src/http/download/client.ts';
import { shortRequest } from '../../src/http/short-request.ts';
import { context, crash } from '../agent/alerts/examples.ts';
import { freePort } from '../support/free-port.ts';

/** The first SYN meets a full queue, and the kernel repeats it after a second. */
const slowServer = `
import socket, sys
server = socket.create_server(("127.0.0.1", 0), backlog=0)
filler = socket.create_connection(server.getsockname())
print(server.getsockname()[1], flush=True)
sys.stdin.readline()
server.accept()
client, _ = server.accept()
client.recv(65536)
client.sendall(b"HTTP/1.1 204 No Content\\r\\n\\r\\n")
sys.stdin.readline()`;

let onLookup: () => void;

beforeEach(() => {
  setDefaultAutoSelectFamilyAttemptTimeout(250);
  vi.stubEnv('no_proxy', '*');
  const addresses = ['127.0.0.1', '127.0.0.2'].map((address) => ({ address, family: 4 }));
  const { lookup } = dns;
  vi.spyOn(dns, 'lookup').mockImplementation((name: string, ...rest: unknown[]) => {
    if (name !== 'far.test') return Reflect.apply(lookup, dns, [name, ...rest]);
    onLookup();
    setImmediate(rest.at(-1) as (error: null, found: typeof addresses) => void, null, addresses);
  });
});
afterEach(() => {
  vi.restoreAllMocks();
  vi.unstubAllEnvs();
});

function notify(url: string): ReturnType<typeof post> {
  const protocol = { headers: {}, retries: () => true };
  return post({ url, tokenFile: null, protocol, userAgent: 'test' }, null, new AbortController().signal);
}

describe('a name with several addresses', () => {
  it('is reached at one whose handshake takes a second', async () => {
    const server = spawn('python3', ['-c', slowServer]);
    onTestFinished(() => void server.kill());
    const port = Number(await once(server.stdout, 'data'));
    onLookup = () => setTimeout(() => server.stdin.write('\n'), 400);
    expect(await notify(`http://far.test:${port}/`)).toMatchObject({ kind: 'taken' });
  });

  const clients: Readonly<Record<string, (url: string) => Promise<unknown>>> = {
    'a notification': (url) => notify(url).then(({ reason }) => reason),
    'a download': (url) => httpClient(new Map()).get(url),
    'a command': (url) => agentClient(url, null).get('/v1'),
    'an order of a certificate': (url) => shortRequest(url, { timeoutMs: 10_000 }),
  };

  it.each(Object.entries(clients))('gets that time from %s, whose error names each address', async (_, ask) => {
    const port = await freePort();
    let allowedMs = 0;
    onLookup = () => {
      allowedMs = getDefaultAutoSelectFamilyAttemptTimeout();
    };
    expect(await ask(`http://far.test:${port}/`).catch(errorText)).toContain(
      `connect ECONNREFUSED 127.0.0.1:${port}, connect ECONNREFUSED 127.0.0.2:${port}`,
    );
    expect(allowedMs).toBe(2_500);
  });

  it('gets that time from a mail', async () => {
    await sendMail({ url: `smtp://127.0.0.1:${await freePort()}?to=ops@example.com` }, messageOf([crash()], context));
    expect(getDefaultAutoSelectFamilyAttemptTimeout()).toBe(2_500);
  });
});
