import { existsSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { lithosHost } from '../../support/lithos-host.ts';
import { cannotSync, ends, eventually, Nodes } from '../../sync/nodes.ts';

it.skipIf(cannotSync('containers from a share', true))(
  'two lines make the images of a sandbox a share, and no image in use is removed',
  async () => {
    const [host, nodes] = [lithosHost(0), await Nodes.create(1)];
    onTestFinished(() => nodes.end().finally(() => host.remove()));
    const [root, config] = [join(nodes.dir, 'app'), nodes.path(1, 'sync/configs/images.yaml')];
    const has = (name: string) => existsSync(join(host.dir, 'images', name));
    renameSync(join(host.dir, 'images/app'), root);
    writeFileSync(config, 'lithos: box\nupload-keys: [ci]\n');
    await ends(
      nodes.run(['sync', 'check', '--sync-dir', nodes.path(1, 'sync'), '--lithos-master', host.master]),
      0,
      /images, 1 upload key/,
    );
    // The test must not depend on 2 GiB of free space.
    writeFileSync(config, 'keep-free: 0\n', { flag: 'a' });
    host.want({ sleeper: 1 });
    await Promise.all([host.start(), nodes.start([1], ['--lithos-master', host.master])]);
    await ends(nodes.push(root, '/images/app', `${root}:/images/unused`), 0);
    await eventually(async () => expect((await host.running()).size).toBe(1));

    expect(host.lithos('clean', '-C', host.master, '--delete-unused')).toMatchObject({
      code: 0,
      out: `${host.dir}/images/unused\n`,
    });
    await nodes.reach('removed', '/images/unused');
    await ends(nodes.push(root, '/images/unused'), 0);
    writeFileSync(config, 'auto-clean: true\nkeep-min-directories: 0\nkeep-recent: 0s\n', { flag: 'a' });
    await eventually(() => expect(has('unused')).toBe(false));
    await ends(nodes.remove('/images/app'), 0, /stays while it may be in use \(container box\/sleeper.0\)/);
    expect(has('app')).toBe(true);
    host.want({});
    await host.endTree('SIGTERM');
    await ends(nodes.ask('sync', 'clean'), 0);
    expect(has('app')).toBe(false);
  },
);
