import { copyFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { afterAll, beforeAll, describe, expect } from 'vitest';
import { skipped } from '../support/skipped.ts';
import { story } from '../support/story.ts';
import { longOnly } from '../support/thorough.ts';
import { type Inside, inside, minimalRoot, type Suite } from './minimal-root.ts';
import { debianPackage } from './place.ts';

const suites: readonly Suite[] = longOnly('the package on Debian trixie') ? ['bookworm'] : ['bookworm', 'trixie'];
const roots = await Promise.all(suites.map(minimalRoot));

/** Prints the body of a URL, because a minimal Debian has no curl. */
const get = `get() { /usr/lib/stellwerk/bin/node -e 'fetch(process.argv[1]).then(async (r) => { console.log(await r.text()); process.exitCode = r.ok ? 0 : 1 }, () => { process.exitCode = 1 })' "$1"; }`;
/** Repeats a command for up to a minute until it succeeds. */
const until = 'until_() { for i in $(seq 300); do "$@" && return; sleep 0.2; done; echo "never: $*"; exit 1; }';
/** All files that only dpkg can have installed. */
const listing =
  'find / -xdev -path /var/lib/dpkg -prune -o -path /var/log -prune -o -path /var/cache -prune -o -path /tmp -prune -o -print | sort';

for (const [index, suite] of suites.entries()) {
  const root = roots[index]!;
  const problem = 'problem' in root ? root.problem : '';
  describe.skipIf(skipped(problem === '', `the package on Debian ${suite}`, problem))(
    `on a minimal Debian ${suite}`,
    () => {
      let debian: Inside;
      let before: string;
      const file = `/${basename(debianPackage())}`;

      beforeAll(async () => {
        debian = inside((root as { readonly folder: string }).folder);
        before = await debian.must(listing);
        copyFileSync(debianPackage(), join(debian.written, file));
      });
      afterAll(() => debian?.remove());

      const step = story();

      step('apt installs it without a network, and the doctor finds nothing wrong', async () => {
        await debian.must(`apt-get install -y --no-install-recommends ${file}`);
        const said = await debian.must('stellwerk doctor');
        expect(said).toMatch(/^yes +node +v24\..*\/usr\/lib\/stellwerk\/bin\/node$/m);
        expect(said).toMatch(/^yes +packageFiles .* as they were packaged$/m);
      });

      step('every program has its help, its manual page and its completion', async () => {
        for (const name of ['stellwerk', 'lithos', 'cantal', 'cantal-agent', 'verwalter', 'vagga']) {
          const help = await debian.must(`${name} --help && ls /usr/share/man/man1/${name}.1.gz \
          /usr/share/bash-completion/completions/${name} /usr/share/zsh/vendor-completions/_${name} \
          /usr/share/fish/vendor_completions.d/${name}.fish`);
          expect(help).toMatch(/usage/i);
        }
      });

      step('the agent serves the web UI and its state from uWebSockets.js', async () => {
        const said = await debian.must(`${get}; ${until}
        stellwerk agent --storage-dir /tmp > /tmp/log 2>&1 &
        until_ get http://127.0.0.1:8379/v1/status > /tmp/status
        get http://127.0.0.1:8379/; get http://127.0.0.1:8379/status`);
        expect(said).toContain('<title>Stellwerk</title>');
        expect(said).toContain('uWebSockets.js');
      });

      step('the tree runs a container', async () => {
        const said = await debian.must(`${until}
        image=/srv/images/one
        mkdir -p $image/config $image/usr $image/proc $image/dev $image/tmp $image/run $image/sys $image/etc
        for link in bin lib lib64; do ln -s usr/$link $image/$link; done
        echo 'executable: /bin/sh
arguments: [-c, "while echo I am $(id -u); do sleep 1; done"]
volumes: { /usr: !Readonly /usr }' > $image/config/clock.yaml
        echo 'image-dir: /srv/images
allow-users: [10]
allow-groups: [10]
default-user: 10
default-group: 10
readonly-paths: { /usr: /usr }
executable-paths: [/usr]' > /etc/lithos/sandboxes/app.yaml
        echo 'clock: { image: one, config: /config/clock.yaml, instances: 1 }' > /tmp/app.yaml
        stellwerk lithos tree > /tmp/tree.log 2>&1 &
        until_ lithos ps > /dev/null
        lithos switch app /tmp/app.yaml
        until_ grep -rh 'I am 10' /var/log/lithos
        lithos ps`);
        expect(said).toMatch(/clock/);
      });

      step('vagga builds a container and runs a command in it', async () => {
        const said = await debian.must(`mkdir -p /srv/project && cd /srv/project
        tar -cf root.tar --dereference /bin/sh /bin/cat $(ldd /bin/sh /bin/cat | grep -o '/lib[^ ]*' | sort -u) 2> /dev/null
        printf 'containers: { c: { setup: [!Tar { url: ./root.tar }] } }\\ncommands: { hello: !Command { container: c, run: "echo hello from vagga" } }\\n' > vagga.yaml
        vagga hello && vagga hello`);
        expect(said.match(/^hello from vagga$/gm)).toHaveLength(2);
      });

      step('is installed again over damaged files, and removed and purged without a trace', async () => {
        await debian.must(`rm /usr/lib/stellwerk/dist/main.js; echo > /usr/lib/stellwerk/bin/vagga
        apt-get install -y --reinstall --no-install-recommends ${file} && stellwerk doctor && vagga --help`);
        await debian.must('mkdir -p /var/lib/verwalter && touch /var/lib/verwalter/state; apt-get remove -y stellwerk');
        expect((await debian.run('command -v stellwerk; ls /usr/lib/stellwerk /var/lib/verwalter')).output).toContain(
          'state',
        );
        await debian.must(`apt-get purge -y stellwerk; rm -rf /srv/* ${file} /root/.cache`);
        const after = (await debian.must(listing)).split('\n');
        const old = new Set(before.split('\n'));
        // apt and useradd have created these files.
        const own = /^\/etc\/g?shadow-$|^\/var\/lib\/apt\//;
        const left = after.filter((path) => !old.has(path) && !own.test(path));
        // The administrator's files stay.
        expect(left).toEqual(['/etc/lithos', '/etc/lithos/sandboxes', '/etc/lithos/sandboxes/app.yaml']);
      });
    },
  );
}
