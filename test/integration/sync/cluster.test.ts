import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import {
  chmodSync,
  copyFileSync,
  existsSync,
  mkdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { WebSocket } from 'ws';
import { agentClient } from '../../../src/client/agent.ts';
import { packageRoot } from '../../../src/native/load.ts';
import type { ClusterImage } from '../../../src/sync/api.ts';
import { Channel } from '../../../src/sync/channel.ts';
import { connectMover } from '../../../src/sync/connect.ts';
import type { PeerProtocol } from '../../../src/sync/protocols.ts';
import { story } from '../../support/story.ts';
import { cannotSync, ends, eventually, Nodes } from '../../sync/nodes.ts';
import { checkLayout, launch, noBrowser, openPage, photograph } from '../../web/browser.ts';

describe.skipIf(cannotSync('sync between agents'))('five nodes with shares', () => {
  let nodes: Nodes;
  let master: string;
  beforeAll(async () => {
    nodes = await Nodes.create(5);
    master = nodes.newKey('master', '');
    for (const node of nodes.all) copyFileSync(`${master}.pub`, nodes.path(node, 'sync/master.key'));
    const check = [
      process.execPath,
      join(packageRoot(), 'bin/stellwerk.js'),
      'verwalter',
      'check',
      '--only',
      'runtime',
      '@{path}',
    ];
    nodes.share('images');
    nodes.share('apps', 'num-levels: 2', [1, 2]);
    nodes.share('meta', 'append-only: false', [2, 3, 4]);
    nodes.share('meta', `append-only: false\ncheck: ${JSON.stringify(check)}`, [1, 5]);
    await nodes.start();
    await nodes.settled();
    await nodes.leader();
  });
  afterAll(() => nodes.end());

  const step = story();

  step('all have an image when the push ends, and the scheduler knows it', async () => {
    const root = nodes.tree({ 'bin/api': 6e6, 'etc/empty': '' });
    symlinkSync('bin/api', join(root, 'link'));
    chmodSync(join(root, 'bin/api'), 0o755);
    await ends(
      nodes.push(root, '/images/api-1'),
      0,
      /signed as ci \(SHA256:[\s\S]*ready on 5 of 5 hosts; 5.7\d* MiB sent/,
    );
    nodes.expectCopies(root, '/images/api-1');
    await ends(nodes.push(root, '/images/api-1', '-i', master), 0, /signed as master[\s\S]*; 0 B sent/);
    await ends(nodes.push(nodes.tree({ other: 1 }), '/images/api-1'), 1, /exists with other content/);
    await ends(nodes.ask('sync', 'status', '/images/api-1'), 0, /node5 .* master .* ready\n/);
    await ends(nodes.ask('sync', 'clean'), 0, /keep +\/images\/api-1 +keep-recent/);
    const images = Object.fromEntries(nodes.all.map((node) => [`node${node}`, ['/images/api-1']]));
    await eventually(async () =>
      expect(await nodes.get(1, '/v1/schedule')).toMatchObject({ data: { vars: { images } } }),
    );
  });

  step('get the second image of a push only after the first is ready on all', async () => {
    await ends(nodes.push(nodes.tree({ file: 4e6 }), '/images/first', `${nodes.tree({ file: 1 })}:/images/second`), 0);
    const states = async (name: string) => (await nodes.get<ClusterImage>(1, `/v1/sync/image/images/${name}`)).nodes;
    const signedMs = (await states('second'))[0]!.time;
    expect((await states('first')).filter(({ state, since }) => state === 'ready' && since <= signedMs)).toHaveLength(
      5,
    );
  });

  step('report wrong keys, options and addresses with their exit codes', async () => {
    const root = nodes.tree({ file: 1 });
    await ends(nodes.push(root, '/images/x', '-i', nodes.newKey('stranger')), 1, /may not upload/);
    await ends(nodes.push(root, '/other/x'), 1, /no share \/other/);
    await ends(nodes.push(`${root}/missing`, '/images/x'), 1, /missing: No such file/);
    await ends(nodes.push(root, '/images/../x'), 2, /expected \/SHARE\/NAME/);
    await ends(nodes.run(['sync', 'push', `${root}:/images/x`, '--to', nodes.addr(1)]), 2, /no private key/);
    await ends(nodes.push(root, '/images/x', '--to', nodes.addr(6)), 3, /no host answered/);
    await ends(nodes.push(root, '/images/x', '--to', nodes.addr(6), '--to', nodes.addr(2)), 0);
  });

  step('accept keys with a passphrase and from an ssh-agent, in the signature format of OpenSSH', async () => {
    const root = nodes.tree({ file: 1 });
    const at = (name: string) => join(nodes.dir, name);
    const push = (name: string, env: object, ...more: string[]) =>
      ends(nodes.run(['sync', 'push', `${root}:/images/${name}`, '--to', nodes.addr(1), ...more], { ...env }), 0);
    copyFileSync(nodes.keyFile, at('locked'));
    execFileSync('ssh-keygen', ['-p', '-a', '1', '-N', 'secret', '-f', at('locked')]);
    writeFileSync(at('askpass'), '#!/bin/sh\necho secret\n', { mode: 0o755 });
    await push('locked', { SSH_ASKPASS: at('askpass'), SSH_ASKPASS_REQUIRE: 'force' }, '-i', at('locked'));
    const agent = spawn('ssh-agent', ['-D', '-a', at('agent')], { stdio: 'ignore' });
    onTestFinished(() => void agent.kill());
    await eventually(() =>
      execFileSync('ssh-add', [nodes.keyFile], { env: { SSH_AUTH_SOCK: at('agent') }, stdio: 'ignore' }),
    );
    await push('agent', { SSH_AUTH_SOCK: at('agent') });
    await push('variable', { CIRUELA_KEY: readFileSync(nodes.keyFile, 'utf8') });
    const { ticket } = await nodes.get<ClusterImage>(3, '/v1/sync/image/images/variable');
    writeFileSync(at('signers'), `ci ${readFileSync(`${nodes.keyFile}.pub`)}`);
    writeFileSync(at('signature'), ticket.signature);
    const verify = ['-Y', 'verify', '-f', at('signers'), '-I', 'ci', '-n', 'stellwerk-sync', '-s', at('signature')];
    expect(execFileSync('ssh-keygen', verify, { input: ticket.text, encoding: 'utf8' })).toMatch(/^Good/);
  });

  step('give content only to holders of the cluster key', async () => {
    const { ticket, path, nodes: all } = await nodes.get<ClusterImage>(1, '/v1/sync/image/images/api-1');
    const { port, secret } = (await agentClient(`http://${nodes.addr(1)}`, null).post('/v1/sync/ticket', { ticket }))
      .value as { port: number; secret: string };
    const read = (key: Buffer) => {
      const channel = new Channel<PeerProtocol>(connectMover(`${nodes.ip(1)}:${port}`, key), {}, { maxBytes: 2e6 });
      return channel.call('piece', { path, id: all[0]!.id, piece: 0, only: [0] }).finally(() => channel.close());
    };
    await expect(read(Buffer.from(secret, 'hex'))).rejects.toThrow('unknown request');
    await expect(read(Buffer.alloc(32))).rejects.toThrow();
    expect((await read(nodes.clusterKey)).data.length).toBe(262_144);
  });

  step('let a person of `stellwerk users` upload to their apps until they are removed', async () => {
    const [anna, root] = [nodes.newKey('anna'), nodes.tree({ file: 1 })];
    await ends(
      nodes.ask('users', 'add', 'anna', `${anna}.pub`, '--apps', 'shop', '-i', master),
      0,
      /below \/apps\/shop, \/releases\/shop/,
    );
    await ends(nodes.push(root, '/apps/shop/1', '-i', anna), 0, /signed as anna[\s\S]*ready on 2 of 2/);
    await ends(nodes.push(root, '/apps/blog/1', '-i', anna), 1, /may not upload/);
    await ends(nodes.ask('users', 'remove', 'anna'), 0, /no longer upload/);
    await ends(nodes.push(root, '/apps/shop/2', '-i', anna), 1, /may not upload/);
  });

  step('keep the old tree where the check fails, and say why', async () => {
    const [good, bad] = [nodes.tree({ 'a.yaml': 'a: 1' }), nodes.tree({ 'a.yaml': 'a: [' })];
    await ends(nodes.push(good, '/meta/shop'), 0);
    await ends(
      nodes.push(bad, '/meta/shop', '--replace'),
      1,
      /ready on 3 of 5 hosts\n {2}node1 refused: check .*a\.yaml.*\n {2}node5 refused/,
    );
    nodes.expectCopies(good, '/meta/shop', [1, 5]);
    nodes.expectCopies(bad, '/meta/shop', [2, 3, 4]);
    await ends(nodes.ask('status'), 1, /The image \/meta\/shop is not ready: refused/);
  });

  step.skipIf(noBrowser('the page of images'))('show their images on a page', async () => {
    const browser = await launch();
    onTestFinished(() => browser.close());
    const watched = await openPage(browser, `http://${nodes.addr(1)}/images`);
    const link = watched.page.getByRole('link', { name: '/meta/shop' });
    await link.waitFor();
    await photograph(watched, 'images');
    await link.click();
    await watched.page.getByRole('heading', { name: 'Ready on 3 of 5 hosts' }).waitFor();
    expect(await watched.page.getByText('refused: check ended with exit code 1').count()).toBe(2);
    await photograph(watched, 'image');
    await checkLayout(watched.page, 'image');
  });

  step('tell the older of two replacing uploads who has won', async () => {
    const older = nodes.push(nodes.tree({ version: '1' }), '/meta/race', '--replace', '--wait', '6');
    await nodes.reach('ready', '/meta/race', [2]);
    const newer = nodes.tree({ version: '2' });
    await ends(nodes.push(newer, '/meta/race', '--replace', '--to', nodes.addr(3), '-i', master), 0);
    await ends(older, 1, /follows a newer upload by master/);
    nodes.expectCopies(newer, '/meta/race');
  });

  step('do not wait for a dead node, which catches up on uploads and removals when it returns', async () => {
    await nodes.kill(5);
    const root = nodes.tree({ file: 2e6 });
    await ends(nodes.push(root, '/images/late'), 0, /ready on 4 of 4/);
    await ends(nodes.remove('/images/api-1'), 0, /removed on 4 of 4/);
    rmSync(nodes.path(4, '/images/late'), { recursive: true });
    await nodes.start([5]);
    await nodes.reach('ready', '/images/late', [5]);
    await nodes.reach('removed', '/images/late', [4]);
    await nodes.reach('removed', '/images/api-1');
    expect(nodes.all.filter((node) => existsSync(nodes.path(node, '/images/api-1')))).toEqual([]);
  });
});

it.skipIf(cannotSync('sync of an ordinary user'))(
  'agents of an ordinary user run sync only while they have a share',
  async () => {
    const uid = process.getuid?.() || 65_534;
    const nodes = await Nodes.create(2, process.getuid?.() === 0 ? { uid } : {});
    onTestFinished(() => nodes.end());
    await nodes.start();
    const expectClosed = async () => {
      const socket = connect(Number(nodes.addr(1).split(':')[1]) + 3, nodes.ip(1));
      await expect(once(socket, 'connect').finally(() => socket.destroy())).rejects.toThrow(/ECONNREFUSED/);
      expect(nodes.placerPid(1)).toBeNull();
    };
    await expectClosed();
    const messages: string[] = [];
    const stream = new WebSocket(`ws://${nodes.addr(2)}/v1/sync/follow`).on('message', (text) =>
      messages.push(String(text)),
    );
    nodes.share('images');
    await nodes.settled();
    const root = nodes.tree({ file: 2e6 });
    mkdirSync(join(root, 'read-only'), 0o555);
    await ends(nodes.push(root, '/images/a'), 0, /ready on 2 of 2/);
    nodes.expectCopies(root, '/images/a');
    expect(statSync(nodes.path(2, '/images/a/file')).uid).toBe(uid);
    await eventually(() => expect(messages.at(-1)).toContain('"state":"ready"'));
    stream.close();
    rmSync(nodes.path(1, 'sync/configs/images.yaml'));
    await eventually(expectClosed);
  },
);

it.skipIf(cannotSync('sync with an absent node'))(
  'a push does not take the name of an image that only an absent node has placed',
  async () => {
    const nodes = await Nodes.create(2);
    onTestFinished(() => nodes.end());
    nodes.share('images', `check: [test, -e, ${nodes.dir}/accept]`, [1]);
    nodes.share('images', '', [2]);
    await nodes.start();
    await nodes.settled();
    const [placed, other] = [nodes.tree({ file: 'placed' }), nodes.tree({ file: 'other' })];
    await ends(nodes.push(placed, '/images/a'), 1, /ready on 1 of 2/);
    writeFileSync(join(nodes.dir, 'accept'), '');
    // A node that starts with a broken config does not know its images.
    nodes.share('images', 'keep-recent: soon', [2]);
    await nodes.kill(2).then(() => nodes.start([2]));
    await ends(nodes.push(other, '/images/a'), 1, /exists with other content/);
    await nodes.kill(2);
    nodes.share('images', '', [2]);
    await eventually(async () => expect(await nodes.get(1, '/v1/sync')).toMatchObject({ nodes: ['node1'] }));
    await ends(nodes.push(other, '/images/a'), 1, /exists with other content.*no answer from node2/);
    // After a restart, gossip has no record of the absent node.
    await nodes.kill(1, 'SIGTERM');
    await nodes.start([1]);
    await ends(nodes.push(other, '/images/a'), 1, /exists with other content.*no answer from 1 host/);
    await nodes.start([2]);
    await ends(nodes.push(placed, '/images/a', '--wait', '2'), 0);
    nodes.expectCopies(placed, '/images/a');
  },
);
