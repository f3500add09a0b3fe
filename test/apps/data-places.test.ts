import { expect, it } from 'vitest';
import { dataChanges, type Places } from '../../src/apps/changes/data-places.ts';

function places(mounts: Record<string, string>, environ: Record<string, string> = {}, name = 'db'): Places {
  const volumes = Object.values(mounts);
  return new Map([
    [name, { volumes, mounts: new Map(Object.entries(mounts)), environ: new Map(Object.entries(environ)) }],
  ]);
}

const old = places({ '/pg/data': 'store' }, { PGDATA: '/pg/data' });
const nothing = { replaced: [], doubts: [] };

it.each(['db', 'renamed'])('finds a new volume at the path of a filled one in the process %s', (name) => {
  expect(dataChanges('shop', old, places({ '/pg/data': 'rows' }, {}, name), ['store']).replaced).toEqual([
    expect.stringContaining('stellwerk volume rename shop/store rows'),
  ]);
});

it('compares the names if the mount points are unknown', () => {
  const coming: Places = new Map([['db', { volumes: ['rows'], mounts: null, environ: new Map() }]]);
  expect(dataChanges('shop', old, coming, ['store']).replaced).toHaveLength(1);
});

it.each([[['rows']], [['store', 'rows']]])('accepts another volume that has data, with %j', (filled) => {
  expect(dataChanges('shop', old, places({ '/pg/data': 'rows' }), filled)).toEqual(nothing);
});

it('warns of an image that moves its data and declares a volume above the named one', () => {
  const coming = places({ '/pg/data': 'store', '/pg': 'db-pg' }, { PGDATA: '/pg/18/docker' });
  expect(dataChanges('shop', old, coming, ['store'])).toEqual({
    replaced: [],
    doubts: [
      expect.stringContaining('PGDATA=/pg/18/docker instead of /pg/data'),
      expect.stringContaining('above "store"'),
    ],
  });
});

it('warns of a new volume that hides files', () => {
  const coming = places({ '/pg/data': 'store', '/pg/data/wal': 'wal' });
  expect(dataChanges('shop', old, coming, ['store']).doubts).toEqual([expect.stringContaining('hides the files')]);
});

it('accepts a mount point that moves with its variable, and a further volume', () => {
  const coming = places({ '/srv': 'store', '/logs': 'logs' }, { PGDATA: '/srv' });
  expect(dataChanges('shop', old, coming, ['store'])).toEqual(nothing);
});
