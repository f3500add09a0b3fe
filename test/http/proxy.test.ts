import { describe, expect, it } from 'vitest';
import { post } from '../../src/cantal/sinks/push/post.ts';
import { sendMail } from '../../src/features/alerts/agent/receivers/mail.ts';
import { messageOf } from '../../src/features/alerts/agent/receivers/message.ts';
import { httpClient } from '../../src/http/download/client.ts';
import { destinationOf, proxyFor } from '../../src/http/proxy/choose.ts';
import { context, crash } from '../agent/alerts/examples.ts';
import { useProxy } from '../support/proxy.ts';

describe('the choice of a proxy', () => {
  const chosen = (url: string, env: NodeJS.ProcessEnv) => proxyFor(destinationOf(url), env)?.url;

  it('follows the scheme, and prefers the lower-case variable', () => {
    const env = { HTTP_PROXY: 'plain:3128', https_proxy: 'http://lower', HTTPS_PROXY: 'http://upper' };
    expect([chosen('http://a', env), chosen('https://a', env)]).toEqual(['http://plain:3128', 'http://lower']);
    expect(chosen('https://a', { http_proxy: 'plain', https_proxy: '' })).toBeUndefined();
  });

  it.each([
    ['localhost', '', true],
    ['127.0.0.2', '', true],
    ['[::1]', '', true],
    ['a.example', '*', true],
    ['a.example', 'other, Example', true],
    ['badexample', 'example', false],
    ['a.example', '*.example', true],
    ['example', '.example', false],
    ['example', 'example:443', true],
    ['example:8443', 'example:443', false],
    ['10.1.2.3', '10.0.0.0/8', true],
    ['11.1.2.3', '10.0.0.0/8,2.3,11.0.0.0/99,fd00::/8', false],
    ['[fd00::1]', 'fd00::/8', true],
    ['[fd00::1]', 'fd00:0::1', true],
    ['[fd00::1]:9093', '[fd00::1]:9093', true],
  ])('for %s with no_proxy=%s is direct: %s', (host, no_proxy, isDirect) => {
    expect(chosen(`https://${host}/`, { https_proxy: 'proxy', no_proxy }) === undefined).toBe(isDirect);
  });

  it.each(['socks5://a:secret@b', 'http://a:secret#1@b'])('refuses %s without quoting it', (https_proxy) => {
    expect(() => chosen('https://a', { https_proxy })).toThrow(/^https_proxy: expected (?!.*secret)/);
  });
});

describe('the proxy of the environment', () => {
  function notify(url: string): ReturnType<typeof post> {
    const protocol = { headers: {}, retries: () => true };
    return post({ url, tokenFile: null, protocol, userAgent: 'test' }, Buffer.from('{}'), new AbortController().signal);
  }

  it('passes a request on, with its own login', async () => {
    const asked = await useProxy();
    expect(await notify('http://hooks.test/path')).toMatchObject({ kind: 'taken' });
    expect(asked).toEqual(['POST http://hooks.test/path anna:p@ssword']);
  });

  it('is asked for a tunnel for HTTPS and mail, and is named if it refuses', async () => {
    const asked = await useProxy();
    const refusal = expect.stringMatching(/403.*through the proxy 127.0.0.1:\d+; .* add hooks.test to no_proxy/);
    expect((await notify('https://hooks.test/')).reason).toEqual(refusal);
    const url = 'smtp://hooks.test?to=ops@example.com';
    expect((await sendMail({ url }, messageOf([crash()], context))).error).toEqual(refusal);
    expect(asked).toEqual(['CONNECT hooks.test:443 anna:p@ssword', 'CONNECT hooks.test:587 anna:p@ssword']);
  });

  it('is asked only once if it hangs up', async () => {
    const asked = await useProxy('');
    expect((await notify('https://hooks.test/')).reason).toContain('the proxy has closed the connection');
    await expect(httpClient(new Map()).get('https://files.test/')).rejects.toThrow('the proxy has closed');
    expect(asked).toHaveLength(2);
  });
});
