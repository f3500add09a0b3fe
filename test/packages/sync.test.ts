import { expect, it, onTestFinished } from 'vitest';
import { skipped } from '../support/skipped.ts';
import { cannotSync, Nodes } from '../sync/nodes.ts';
import { cannotBoot } from './booted.ts';
import { bootInstalled } from './installed.ts';

const [what, reason] = ['the service of the placer', cannotBoot()];

it.skipIf(skipped(reason === null, what, reason ?? '') || cannotSync(what))(
  'systemd starts the placer on demand, which writes images that the agent cannot change',
  async () => {
    const keys = await Nodes.create(0);
    onTestFinished(() => keys.end());
    const machine = await bootInstalled();
    onTestFinished(() => machine.stop());
    machine.copyIn(keys.dir, '/root/keys');
    await machine.must(`set -e
rm -f /etc/machine-id /var/lib/dbus/machine-id; systemd-machine-id-setup
systemd-sysusers; systemd-tmpfiles --create stellwerk.conf
mkdir -p /etc/stellwerk/sync/configs /root/tree/private
cd /etc/stellwerk/sync
cp /root/keys/ci.pub master.key
echo 'allow-users: [1000]' > /etc/lithos/sandboxes/box.yaml
echo '{}' > /etc/lithos/processes/box.yaml
printf 'lithos: box\\nkeep-free: 0\\n' > configs/images.yaml
printf 'directory: /etc/verwalter/templates\\nnum-levels: 0\\nappend-only: false\\nkeep-free: 0\\n' > configs/templates.yaml
echo 'check: [stellwerk, verwalter, check, --only, templates, "@{path}"]' >> configs/templates.yaml
echo 'directory: /opt/elsewhere' > configs/elsewhere.yaml
echo 'cluster-name: blue' > /etc/verwalter/verwalter.yaml
echo 'STELLWERK_AGENT_OPTIONS="-h 127.0.0.1 --label a=b"' > /etc/default/stellwerk-agent
echo text > /root/tree/private/file; chown -R 1000 /root/tree/private; chmod 700 /root/tree/private
systemctl restart stellwerk-agent`);
    const push = (words: string) => machine.run(`stellwerk sync push -i /root/keys/ci --deadline 40s ${words}`);
    expect(await push('--owners keep /root/tree:/images/a /root/tree:/images/b')).toEqual({
      code: 0,
      output: expect.stringContaining('ready on 1 of 1'),
    });
    expect(await machine.must('stat -c "%u %h" /var/lib/lithos/containers/b/private/file')).toContain('1000 2');
    expect(await push('--replace /root/tree:/templates')).toEqual({
      code: 0,
      output: expect.stringContaining('ready on 1 of 1'),
    });
    expect(await push('/root/tree:/elsewhere/a')).toEqual({
      code: 1,
      output: expect.stringContaining('ReadWritePaths='),
    });
    expect((await machine.run('runuser -u stellwerk -- touch /var/lib/lithos/containers/a/new')).output).toContain(
      'Permission denied',
    );
    expect((await machine.run('stellwerk doctor')).output).toMatch(/yes +share \/templates/);
    await machine.until('[ "$(systemctl is-active stellwerk-sync.service)" = inactive ]', 60_000);
    await machine.must('stellwerk sync remove /images/a -i /root/keys/ci && [ ! -e /var/lib/lithos/containers/a ]');
  },
  300_000,
);
