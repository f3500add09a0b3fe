import { execFile, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, onTestFinished } from 'vitest';
import type { Problem } from '../../../src/agent/problems/model/problem.ts';
import { newAppKeys, writeAppKeys } from '../../../src/apps/setup/keys.ts';
import { mailLogin, noMailServer, startMailServer } from '../../agent/alerts/mail-server.ts';
import { freePort } from '../../support/free-port.ts';
import { skipped } from '../../support/skipped.ts';
import { story } from '../../support/story.ts';
import { patientNetwork } from '../../support/timing.ts';
import { until } from '../../support/until.ts';
import { startAgents, type TestAgents } from '../../web/agents.ts';

const program = join(import.meta.dirname, '../../../bin/stellwerk.js');
const patienceMs = 90_000;
let agents: TestAgents;
const received: string[] = [];
const webhook = createServer(async (request, reply) => {
  received.push(...((await json(request)) as { text: string }).text.split('\n'));
  reply.end();
});

function configure(index: number, name: string, text: string) {
  writeFileSync(join(agents.folder, `${index + 1}`, 'carbon', name), text);
  agents.all[index]?.reload();
}
const rule = (name: string) => `rules:\n  ${name}: {expr: 'vector(7)', for: 1s, message: '${name} is {{ $value }}'}\n`;
const arrives = (line: string) =>
  until(() => received.some((each) => each.includes(line)), { what: line, limitMs: patienceMs });
const problems = async () => ((await agents.all[1]!.get('/v1/problems')) as { problems: Problem[] }).problems;
const listed = (kind: string) =>
  until(async () => (await problems()).some((each) => each.kind === kind), { what: kind, limitMs: patienceMs });
async function stellwerk(...words: string[]) {
  const connection = ['--to', agents.all[2]!.origin, '--token-file', join(agents.folder, 'token')];
  return (await promisify(execFile)(process.execPath, [program, ...words, ...connection])).stdout;
}
function background(command: string, words: string[]) {
  const child = spawn(command, words, { stdio: 'ignore' });
  const ended = once(child, 'exit');
  onTestFinished(async () => {
    child.kill('SIGKILL');
    await ended;
  });
}

beforeAll(async () => {
  const port = await freePort();
  webhook.listen(port, '127.0.0.1');
  agents = await startAgents(['n1', 'n2', 'n3']);
  for (const index of [0, 1, 2]) configure(index, 'chat.webhook.yaml', `url: http://127.0.0.1:${port}/secret\n`);
});
afterAll(async () => {
  await agents?.stop();
  webhook.close();
});

const step = story();

step('a rule appears as a problem and reaches the webhook once, although the sender is killed', async () => {
  configure(2, 'my.alerts.yaml', rule('queue'));
  await arrives('[warning] n3: queue is 7');
  await listed('queue');
  expect(await stellwerk('alerts')).toContain('queue on n3: queue is 7');
  expect(await stellwerk('alerts', '--json')).not.toContain('secret');
  await agents.all[0]?.kill();
  await arrives('[critical] n1: Host n1 is gone');
  await agents.restart(0);
  await arrives('[resolved] n1: Host n1 is gone');
  configure(2, 'my.alerts.yaml', '');
  await arrives('[resolved] n3: queue is 7');
  expect(received.filter((line) => /queue is|n1 is gone/.test(line))).toHaveLength(4);
});

step('a silence holds on all nodes until it is ended', async () => {
  expect(await stellwerk('alerts', 'silence', 'quiet', '--for', '10m')).toMatch(/^Silenced quiet on all hosts until/);
  configure(1, 'my.alerts.yaml', rule('quiet'));
  await listed('quiet');
  configure(1, 'other.alerts.yaml', rule('loud'));
  await arrives('loud is 7');
  expect(received.join()).not.toContain('quiet');
  expect((await problems()).find(({ kind }) => kind === 'quiet')?.silencedUntil).toBeGreaterThan(Date.now());
  await stellwerk('alerts', 'silence', 'quiet', '--undo');
  await arrives('quiet is 7');
});

step('a silence needs a token, a target and a limited time', async () => {
  const request = { method: 'POST', headers: { 'content-type': 'application/json' }, body: '{"kind":"x","for":"1h"}' };
  expect((await fetch(`${agents.all[1]?.origin}/v1/silence`, request)).status).toBe(401);
  await expect(stellwerk('alerts', 'silence')).rejects.toMatchObject({ code: 2 });
  await expect(stellwerk('alerts', 'silence', '--host', 'n9')).rejects.toThrow('no host is called n9');
  await expect(stellwerk('alerts', 'silence', 'x', '--for', '90d')).rejects.toThrow('30 days');
});

step.skipIf(noMailServer)('stellwerk receivers stores receivers for all hosts, and shows no secret', async () => {
  const mails = await startMailServer();
  onTestFinished(mails.stop);
  const keys = newAppKeys();
  for (const number of '123') writeAppKeys(join(agents.folder, number, 'config'), keys);
  const mail = (login: string) => `smtp://${login}@127.0.0.1:${mails.ports.starttls}?to=ops@example.com`;
  const add = (...words: string[]) => stellwerk('receivers', 'add', ...words);
  const roots = ['--ca-file', mails.certificateFile];
  await expect(add(mail('me:guessed'), ...roots)).rejects.toMatchObject({
    code: 1,
    stderr: expect.stringMatching(/nothing is stored: .*535 wrong password \*\*\*/),
  });
  expect(await add(mail(mailLogin), ...roots, '--min-severity', 'critical')).toContain('The receiver smtp is stored');
  expect((await mails.nextMail()).headers.subject).toBe('Test message of Stellwerk from n3');
  await add(`http://127.0.0.1:${await freePort()}/hidden-path`, '--heartbeat', '--no-test');
  // The released form of the command.
  await stellwerk('receivers', 'link', 'https://ui.example.com');

  configure(1, 'mail.alerts.yaml', "rules:\n  mailed: {expr: 'vector(1)', message: mailed, severity: critical}\n");
  // These agents also report that they have no leader.
  let mailed = await mails.nextMail();
  while (mailed.headers.subject !== '[critical] n2: mailed') mailed = await mails.nextMail();
  expect(mailed.text).toContain('https://ui.example.com/on/n2/local/status');
  const list = await stellwerk('receivers', 'list');
  expect(list).toMatch(/^heartbeat .* ECONNREFUSED.*\nsmtp .* critical problems$/m);
  const stored = readFileSync(join(agents.folder, '1/storage/records.json'), 'utf8');
  expect(stored).toContain('notify/smtp');
  expect([list, stored, await stellwerk('alerts', '--json')].join()).not.toMatch(/hidden-path|p%40ss|p@ss/);
  await stellwerk('receivers', 'remove', 'smtp');
  await stellwerk('receivers', 'remove', 'heartbeat');
  expect(await stellwerk('receivers', 'test')).toMatch(/^\S+chat.webhook.yaml: accepted\n$/);
});

const noAlertmanager = skipped(
  spawnSync('prometheus-alertmanager', ['--version']).status === 0,
  'Alertmanager',
  'it is missing (apt-get install prometheus-alertmanager)',
);

step.skipIf(noAlertmanager)('Alertmanager gets the start and the end of an alert', async () => {
  const address = `127.0.0.1:${await freePort()}`;
  const file = join(agents.folder, 'alertmanager.yml');
  writeFileSync(file, 'route: {receiver: none}\nreceivers: [{name: none}]\n');
  background('prometheus-alertmanager', [
    `--config.file=${file}`,
    `--storage.path=${file}.data`,
    `--web.listen-address=${address}`,
    '--cluster.listen-address=',
  ]);
  const known = async () =>
    (await fetch(`http://${address}/api/v2/alerts?filter=alertname=paged`)).json() as Promise<unknown[]>;
  configure(1, 'main.alertmanager.yaml', `url: http://${address}\n`);
  configure(2, 'my.alerts.yaml', rule('paged'));
  await until(async () => (await known().catch(() => [])).length > 0, { what: 'it fires', limitMs: patienceMs });
  expect(await known()).toMatchObject([
    { labels: { host: 'n3', cluster: 'pages' }, annotations: { summary: 'paged is 7' } },
  ]);
  configure(2, 'my.alerts.yaml', '');
  await until(async () => (await known()).length === 0, { what: 'it ends', limitMs: patienceMs });
});

step('a host that is only monitored reports its alerts and invalid rules to the cluster', async () => {
  writeFileSync(join(agents.folder, 'my.alerts.yaml'), `${rule('watched')}  bad: {expr: 'x >', message: m}\n`);
  background(process.execPath, [
    program,
    'cantal-agent',
    '--interval=500',
    `--network=${patientNetwork}`,
    `--port=${await freePort()}`,
    '--cluster-name=pages',
    `--cluster-key=${agents.folder}/key`,
    `--config-dir=${agents.folder}`,
    `--override-machine-id=${'9'.repeat(32)}`,
    `--join=${new URL(agents.all[1]!.origin).host}`,
  ]);
  await arrives('watched is 7');
  await listed('watched');
  await listed('alert-config-error');
});
