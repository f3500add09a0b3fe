import { readFileSync } from 'node:fs';
import { describe, expect, it, onTestFinished } from 'vitest';
import { sendTestLine, sinkTo } from '../../../src/features/log-drains/sending/sink.ts';
import { addedAt, logHost, numbered } from '../../agent/log-drains/host.ts';
import { collector, noCollector, rsyslog } from '../../agent/log-drains/receivers.ts';
import { skippedWithout } from '../../support/skipped.ts';

const patiently = { timeout: 30_000 };
const invalidText = Buffer.concat([Buffer.from(`${new Date(addedAt).toISOString()} caf`), Buffer.from([0xe9, 0x0a])]);

describe.skipIf(skippedWithout('log drains to rsyslog', 'rsyslogd', 'openssl'))('rsyslog', { timeout: 90_000 }, () => {
  async function setUp() {
    const host = logHost();
    const receiver = await rsyslog(host.folder, '127.0.0.1');
    onTestFinished(receiver.kill);
    await receiver.start();
    const target = { url: receiver.url, headers: [], roots: readFileSync(receiver.caFile, 'utf8') };
    const texts = () => receiver.lines().map((line) => line.replace('web1 shop web.2/r7 output ', ''));
    return { host, receiver, target, texts, sender: host.open(sinkTo(target, 'web1')) };
  }

  it('gets long, empty and invalid lines under the name of their instance', async () => {
    const { host, sender, texts } = await setUp();
    host.print(['', '12 grüße', `a${'€'.repeat(5_000)}`]);
    host.append(host.pathOf(), invalidText);
    expect(await sender.run()).toMatchObject({ sent: 4, error: null });
    const pieces = [`a${'€'.repeat(2_499)}`, '€'.repeat(2_500), '€'];
    await expect.poll(texts, patiently).toEqual(['', '12 grüße', ...pieces, 'caf\ufffd']);
  });

  it('loses nothing if it freezes, and is then killed', async () => {
    const { host, receiver, sender, texts } = await setUp();
    host.print(['before']);
    await sender.run();
    await expect.poll(texts, patiently).toEqual(['before']);
    receiver.signal('SIGSTOP');
    host.print(numbered(12_000));
    expect(await sender.run()).toMatchObject({ waiting: 12_000, error: expect.stringContaining('within 15000 ms') });
    await receiver.kill();
    expect(await sender.run()).toMatchObject({ waiting: 12_000, error: expect.stringContaining('ECONNREFUSED') });
    await receiver.start();
    expect(await sender.run()).toEqual({ sent: 12_001, waiting: 0, loss: null, error: null });
    await expect.poll(() => texts().toSorted(), patiently).toEqual(['before', ...numbered(12_000)].sort());
  });

  it('gets nothing unless its certificate is trusted', async () => {
    const { target, receiver } = await setUp();
    expect(await sendTestLine({ ...target, roots: null }, 'web1', 'eve')).toContain('self-signed certificate');
    expect(await sendTestLine(target, 'web1', 'anna')).toBeNull();
    await expect.poll(receiver.lines, patiently).toEqual(['web1 stellwerk - output anna tests this log drain']);
  });
});

describe.skipIf(noCollector())('the OpenTelemetry collector', { timeout: 90_000 }, () => {
  it('gets all lines with their sources, also those from before its start', async () => {
    const host = logHost();
    const receiver = await collector(host.folder, '127.0.0.1');
    onTestFinished(receiver.kill);
    const sender = host.open(sinkTo({ url: receiver.url, headers: [], roots: null }, 'web1'));
    host.print(['', ...numbered(12_000)]);
    host.append(host.pathOf(), invalidText);
    expect(await sender.run()).toMatchObject({ sent: 0, error: expect.stringContaining('ECONNREFUSED') });
    await receiver.start();
    expect(await sender.run()).toEqual({ sent: 12_002, waiting: 0, loss: null, error: null });
    await expect
      .poll(() => receiver.lines().map(({ text }) => text), patiently)
      .toEqual(['', ...numbered(12_000), 'caf\ufffd']);
    expect(receiver.lines()[1]).toEqual({
      'service.name': 'shop',
      'service.version': 'r7',
      'service.instance.id': 'web1/web.2/r7',
      'host.name': 'web1',
      'stellwerk.process': 'web',
      'stellwerk.log': 'output',
      time: `${addedAt}000001`,
      text: 'line 0',
    });
  });
});
