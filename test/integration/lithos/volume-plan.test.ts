import { chmodSync, chownSync, statSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { prepareInstance } from '../../../src/lithos/instance/prepare.ts';
import { type Host, makeHost, processText, sandboxText } from '../../lithos/config-host.ts';
import { skipped } from '../../support/skipped.ts';

const isSkipped = skipped(process.getuid?.() === 0, 'the owners of volumes', 'they need root');
const first = 231_000;

let host: Host;
beforeEach(() => {
  host = makeHost();
});
afterEach(() => host.remove());

function configure(allowsImageMode: boolean, container: string, point = '/data'): void {
  const sandbox = sandboxText(host.dir, `volumes-dir: ${host.dir}/volumes\nallow-image-mode: ${allowsImageMode}\n`);
  host.write('sandboxes/shop.yaml', sandbox.replace(/^(allow-(?:users|groups)): .*/gm, '$1: [0-65535]'));
  const executable = container.includes('executable') ? '' : 'executable: /bin/sh\n';
  const volumes = `volumes: { /usr: !Readonly /usr, ${point}: !Persistent /volumes/data }`;
  host.write('images/app/config/web.yaml', `${executable}${volumes}\n${container}`);
}

function planned() {
  expect(host.problems()).toEqual([]);
  return host.load().instances[0]!;
}

describe('a folder of volumes-dir', () => {
  it('may contain the program only if the sandbox allows the image mode', () => {
    configure(false, 'executable: /data/start');
    expect(host.problems()).toEqual([expect.stringContaining('/data/start is in /data')]);
    configure(true, 'executable: /data/start');
    expect(host.problems()).toEqual([]);
  });

  it('is filled from inside the image if its mount point is a link', () => {
    symlinkSync('/etc', join(host.dir, 'images/app/link'));
    configure(false, '', '/link');
    expect(planned().volumes?.[0]?.use?.source).toBe(join(host.dir, 'images/app/etc'));
  });

  it('is not shared as a guest by a Daemon', () => {
    configure(false, 'kind: CommandOrDaemon\nshared-volumes: { data: { guest: true } }');
    expect(planned().volumes?.[0]?.sharing?.isGuest).toBe(false);
    host.write('processes/shop.yaml', `${processText}  kind: Job\n`);
    host.write(
      'sandboxes/shop.yaml',
      sandboxText(host.dir, `volumes-dir: ${host.dir}/volumes\nrecords-dir: ${host.dir}/records`),
    );
    expect(planned().volumes?.[0]?.sharing?.isGuest).toBe(true);
  });
});

describe.skipIf(isSkipped)('the first start with a volume', () => {
  function prepared(path: string) {
    const preparations = planned().preparations.filter((each) => each.path.includes('/volumes'));
    expect(prepareInstance({ preparations })).toBeNull();
    const { uid, gid, mode } = statSync(join(host.dir, path));
    return [uid, gid, mode & 0o7777];
  }

  it('closes volumes-dir to the users of the host where programs in it can run', () => {
    chmodSync(host.folder('volumes'), 0o755);
    configure(false, '');
    expect(prepared('volumes')).toEqual([0, 0, 0o755]);
    configure(true, '');
    expect(prepared('volumes')).toEqual([0, first, 0o710]);
  });

  it.each([
    ['image-mode: true\nuser-id: 0', [33, 44, 0o570]],
    ['image-mode: true\nuser-id: 5\nsupplementary-groups: [44]', [33, 44, 0o570]],
    ['image-mode: true\nuser-id: 5', [5, 1000, 0o770]],
    ['user-id: 5', [5, 1000, 0o700]],
  ] as const)('gives the folder its owner and mode for %j', (container, [uid, gid, mode]) => {
    chownSync(join(host.dir, 'images/app/data'), 33, 44);
    chmodSync(join(host.dir, 'images/app/data'), 0o570);
    configure(true, container);
    expect(prepared('volumes/data')).toEqual([first + uid, first + gid, mode]);
  });
});
