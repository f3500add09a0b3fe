import { expect, it, onTestFinished, vi } from 'vitest';
import { restart } from '../../src/cli/cluster/containers/restart.ts';
import type { Session } from '../../src/cli/remote/session.ts';

const folders = [{ path: '/data', isForData: true, files: 1, bytes: 5 }];
const instances = [
  { process: 'web', index: 0, host: 'a', isKept: false },
  { process: 'web', index: 1, host: 'b', isKept: false },
  { process: 'db', index: 0, host: 'a', isKept: true },
].map((each) => ({ ...each, name: `${each.process}.${each.index}`, folders }));
const nodes = ['a', 'b'].map((hostname) => ({
  ...{ id: hostname, hostname, reachable: true },
  containers: instances
    .filter(({ host }) => host === hostname)
    .map(({ process, index }) => ({ name: `app@shop/${process}-r1-${index}.0`, process, instance: 0 })),
}));

it.each([
  ['app@shop/web.1', {}, ['web.1']],
  ['app@shop', { host: 'a' }, ['web.0']],
  ['app@shop', { allAtOnce: true }, ['web.0', 'web.1']],
  ['app@shop/db.0', {}, []],
])('a restart in place of %s with %j first warns of the data of %j', async (name, options, expected) => {
  const written = vi.spyOn(process.stderr, 'write').mockReturnValue(true);
  onTestFinished(() => written.mockRestore());
  let before: string | undefined;
  const cluster = {
    get: async (path: string) => ({ status: 200, value: path === '/v1/apps/shop/written' ? { instances } : { nodes } }),
    async post() {
      before ??= written.mock.calls.map(([text]) => text).join('');
      return { status: 503, value: { error: 'not now' } };
    },
  };
  await restart({ cluster, print() {} } as unknown as Session, name, { allAtOnce: false, yes: true, ...options });
  expect([...before!.matchAll(/^warning: (\S+) .*The restart discards it/gm)].map(([, each]) => each)).toEqual(
    expected,
  );
});
