import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { it, onTestFinished } from 'vitest';
import { packageRoot } from '../../../src/native/load.ts';
import { freePort } from '../../support/free-port.ts';
import { sshdSettings } from '../../support/sshd.ts';
import { cannotSync, ends, Nodes } from '../../sync/nodes.ts';

it.skipIf(cannotSync('uploads through ssh', true, 'sshd'))(
  'an upload works through sshd, whose forced command limits the key',
  async () => {
    const [nodes, port] = [await Nodes.create(1), await freePort()];
    onTestFinished(() => nodes.end());
    const at = (name: string) => join(nodes.dir, name);
    const allow = (name: string) =>
      writeFileSync(
        at('authorized'),
        `restrict,command="${process.execPath} ${packageRoot()}/bin/stellwerk.js receive ${name} --to ${nodes.addr(1)}" ${readFileSync(`${nodes.keyFile}.pub`)}`,
      );
    const hostKey = nodes.newKey('host');
    writeFileSync(
      at('sshd_config'),
      `ListenAddress 127.0.0.1:${port}\nHostKey ${hostKey}\nAuthorizedKeysFile ${at('authorized')}\n${sshdSettings}`,
    );
    writeFileSync(at('known'), `* ${readFileSync(`${hostKey}.pub`)}`);
    // ssh ignores HOME, so a wrapper gives it the files of this test.
    writeFileSync(
      at('ssh'),
      `#!/bin/sh\nexec /usr/bin/ssh -F none -i ${nodes.keyFile} -o UserKnownHostsFile=${at('known')} "$@"\n`,
      { mode: 0o755 },
    );
    mkdirSync('/run/sshd', { recursive: true });
    const sshd = spawn('/usr/sbin/sshd', ['-D', '-e', '-f', at('sshd_config')]);
    onTestFinished(() => void sshd.kill());
    nodes.share('images');
    await Promise.all([once(sshd.stderr, 'data'), nodes.start()]);
    const root = nodes.tree({ file: 10e6 });
    const push = () =>
      nodes.run(['sync', 'push', `${root}:/images/a`, '-i', nodes.keyFile, '--to', `ssh://root@127.0.0.1:${port}`], {
        PATH: nodes.dir,
      });
    allow('anna');
    await ends(push(), 1, /accepts only the key of anna/);
    allow('ci');
    await ends(push(), 0, /ready on 1 of 1/);
    nodes.expectCopies(root, '/images/a');
  },
);
