import { afterAll, beforeAll, describe, expect } from 'vitest';
import { skipped } from '../support/skipped.ts';
import { story } from '../support/story.ts';
import { type Booted, cannotBoot } from './booted.ts';
import { bootInstalled } from './installed.ts';

const reason = cannotBoot();

/** Accepts everything, and creates a file with the name of the requested path. */
const receiver = `
const fs = require('node:fs');
const options = { key: fs.readFileSync('/srv/server.key'), cert: fs.readFileSync('/srv/server.crt') };
require('node:https').createServer(options, (asked, reply) => {
  fs.writeFileSync('/srv/got' + asked.url, '');
  asked.resume().on('end', () => reply.end());
}).listen(8443, '127.0.0.1');
`;

describe.skipIf(skipped(reason === null, 'an installed host', reason ?? ''))('an installed host', () => {
  let host: Booted;
  const on = (script: string, input = ''): Promise<string> => host.must(`set -e\n${script}`, { input });

  beforeAll(async () => {
    host = await bootInstalled();
    await on('systemctl start lithos-tree stellwerk-agent');
  }, 240_000);
  afterAll(() => host?.stop());

  const step = story();

  describe('doctor', () => {
    const traces = 'find /etc/lithos /run/lithos /var/log/lithos -name "*doctor*" ! -name doctor.lock';

    step('runs a container through the tree, also twice at once, and leaves nothing behind', async () => {
      // Other tests raise the kernel's counter of kills too, but its log names the cgroup.
      const kills = async () => (await host.run(`dmesg | grep 'oom-kill:.*task_memcg=.*stellwerk-doctor'`)).output;
      const earlier = await kills();
      const output = await on('umask 077; stellwerk doctor > /tmp/other & stellwerk doctor; wait $!');
      expect(output).toMatch(/^yes +vagga .*\nyes +container .*\nyes +connection .*\nyes +memoryLimit .*64 MiB/m);
      expect(await on(traces)).toBe('');
      // The alert oom-kills would follow.
      expect(earlier).toContain(await kills());
    });

    step('cleans up when it is interrupted, and after a run that was killed', async () => {
      const sandbox = '/etc/lithos/sandboxes/stellwerk-doctor.yaml';
      const interrupt = (signal: string) =>
        host.run(`stellwerk doctor > /dev/null & until [ -e ${sandbox} ] || ! kill -0 $!; do :; done
          kill -${signal} $!; wait $!`);
      await interrupt('TERM');
      expect(await on(traces)).toBe('');
      await interrupt('KILL');
      await on('stellwerk doctor');
      expect(await on(traces)).toBe('');
    });

    step('exits with 1 if the user has no user namespaces', async () => {
      const without = 'echo 0 > /proc/sys/user/max_user_namespaces; exec stellwerk doctor';
      expect(await host.run(`runuser -u nobody -- unshare --map-root-user sh -c '${without}'`)).toEqual({
        code: 1,
        output: expect.stringMatching(/^no +vagga +vagga cannot work: .*\n +fix: .*max_user_namespaces/m),
      });
    });

    step('exits with 1 without the memory controller, and status shows that until it is repaired', async () => {
      const configure = (text: string) => on('cat > /etc/lithos/master.yaml; systemctl restart lithos-tree', text);
      // With cgroup v2, the tree takes all controllers, so the kernel would have to lack this one.
      if ((await host.run('test -e /sys/fs/cgroup/memory')).code === 0) {
        await on('echo "require-memory-limit: true" > /etc/lithos/sandboxes/app@.yaml');
        await configure('cgroup-controllers: [name, cpu, pids]');
        await host.until('stellwerk status | grep "omits the memory controller"');
        expect(await host.run('stellwerk doctor')).toEqual({
          code: 1,
          output: expect.stringMatching(/^no +memoryLimit .*omits the memory controller\n +fix: add memory/m),
        });
      }
      // Apps run on such a host.
      await configure('cgroup-name: null');
      expect(await on('stellwerk doctor')).toMatch(/^no +memoryLimit .*cgroup-name is null/m);
      await host.until('stellwerk status | grep "cgroup-name is null"');
      await configure('');
      await host.until('! curl -sSf http://127.0.0.1:8379/v1/problems | grep host-fault');
      expect(await on(traces)).toBe('');
    });
  });

  step(
    'sends metrics and alerts to a server whose private authority is in the store of Debian or Red Hat',
    async () => {
      const request = 'openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2';
      await on(
        `cd /srv; mkdir -p got /etc/cantal; cat > receiver.cjs
      ${request} -subj /CN=private -keyout ca.key -out ca.crt
      ${request} -subj /CN=server -keyout server.key -out server.crt -CA ca.crt -CAkey ca.key -addext subjectAltName=IP:127.0.0.1
      systemd-run /usr/lib/stellwerk/bin/node /srv/receiver.cjs
      cd /etc/cantal
      echo '{ url: "https://127.0.0.1:8443/metrics", interval: 1 }' > main.remote-write.yaml
      systemctl reload stellwerk-agent`,
        receiver,
      );
      await host.until('curl -sS http://127.0.0.1:8379/v1/sinks | grep UNABLE_TO_VERIFY');
      await on(`cp /srv/ca.crt /usr/local/share/ca-certificates; update-ca-certificates; cd /etc/cantal
      echo 'url: https://127.0.0.1:8443/alerts' > chat.webhook.yaml
      echo 'rules: { always: { expr: vector(1), message: test } }' > test.alerts.yaml
      systemctl restart stellwerk-agent`);
      await host.until('ls /srv/got/metrics /srv/got/alerts');
      await on(`systemctl stop stellwerk-agent; rm /srv/got/*; mkdir -p /etc/pki/tls/certs
      mv /etc/ssl/certs/ca-certificates.crt /etc/pki/tls/certs/ca-bundle.crt; rm -r /etc/ssl/certs
      systemctl start stellwerk-agent`);
      await host.until('ls /srv/got/metrics');
    },
  );
});
