import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { imageVariables } from '../../../src/vagga/build/oci/image-environment.ts';
import { isPartOf, mapOfText, mapText } from '../../../src/vagga/run/id-map.ts';
import { describeBuild, keptBuild } from '../../../src/vagga/store/commit.ts';
import { builtFolder, type Store } from '../../../src/vagga/store/layout.ts';

const hash = 'ab'.repeat(64);
const single = [{ inside: 0, outside: 1000, count: 1 }];
const granted = [...single, { inside: 1, outside: 100_000, count: 65_535 }];

let dir = '';
let store: Store;
let build = '';
beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), 'vagga-store-'));
  store = {
    storage: dir,
    cache: join(dir, 'cache'),
    links: join(dir, 'links'),
    linkPrefix: '',
    versionedBuildDir: false,
  };
  build = builtFolder(store, 'app', hash);
  mkdirSync(join(build, 'root'), { recursive: true });
  describeBuild(build, { uidMap: granted, gidMap: granted });
});
afterEach(() => rmSync(dir, { recursive: true, force: true }));

const kindWith = (map: typeof single) => keptBuild(store, 'app', hash, { uidMap: map, gidMap: map }).kind;

describe('a finished build', () => {
  it('is used again with the same ids, or with fewer of them', () => {
    expect(kindWith(granted)).toBe('current');
    expect(kindWith(single)).toBe('current');
    expect(kindWith([...single, { inside: 1, outside: 200_000, count: 65_535 }])).toBe('other-ids');
    expect(kindWith([{ inside: 0, outside: 1001, count: 1 }])).toBe('other-ids');
  });

  it('with a damaged metadata file is reported and rebuilt', () => {
    for (const file of ['image-environ.json', 'layers.json']) {
      writeFileSync(join(build, file), '');
      expect(keptBuild(store, 'app', hash, { uidMap: granted, gidMap: granted })).toEqual({
        kind: 'damaged',
        file: join(build, file),
      });
      if (file === 'image-environ.json') expect(() => imageVariables(build)).toThrow(`${join(build, file)} is damaged`);
      rmSync(join(build, file));
    }
  });
});

describe('a map of ids', () => {
  it('is read as it was written', () => {
    expect(mapOfText(mapText(granted))).toEqual(granted);
    for (const text of ['', '0 1000', '0 1000 1\n1 x 2\n']) expect(mapOfText(text)).toBeNull();
  });

  it('is part of another if each id maps to the same host id', () => {
    expect(
      isPartOf(
        [{ inside: 0, outside: 0, count: 10 }],
        [
          { inside: 0, outside: 0, count: 5 },
          { inside: 5, outside: 5, count: 5 },
        ],
      ),
    ).toBe(true);
    expect(isPartOf(granted, single)).toBe(false);
  });
});
