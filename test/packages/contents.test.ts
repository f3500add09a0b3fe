import { execFileSync } from 'node:child_process';
import { closeSync, openSync, readdirSync, readFileSync, readSync } from 'node:fs';
import { join, relative } from 'node:path';
import { expect, it } from 'vitest';
import { skipped } from '../support/skipped.ts';
import { unpackedPackage } from './installed.ts';
import { debianPackage, repository } from './place.ts';

const folder = unpackedPackage();

const files = (): readonly string[] =>
  readdirSync(folder, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map((entry) => join(entry.parentPath, entry.name));

function isCompiled(file: string): boolean {
  const magic = Buffer.alloc(4);
  const descriptor = openSync(file, 'r');
  readSync(descriptor, magic);
  closeSync(descriptor);
  return magic.toString('latin1') === '\x7fELF';
}

/** Versions in RHEL 9: glibc 2.34, libstdc++ of GCC 11. */
const required = { GLIBC: '2.34', GLIBCXX: '3.4.29', CXXABI: '1.3.13', GCC: '11.0.0' } as const;
/** uWebSockets.js is optional, and must load on Debian 12. */
const optional = { ...required, GLIBC: '2.36' } as const;

it('no compiled file needs newer libraries than the oldest supported systems have', () => {
  const compiled = files().filter(isCompiled);
  expect(compiled.length).toBeGreaterThan(8);
  const tooNew = compiled.flatMap((file) => {
    const text = execFileSync('readelf', ['--version-info', '--wide', file], { encoding: 'utf8', maxBuffer: 2 ** 26 });
    const newest = file.includes('/uws_') ? optional : required;
    const needs = text.slice(text.indexOf('Version needs section') >>> 0);
    return [...needs.matchAll(/Name: ([A-Z]+)_([\d.]+)/g)]
      .filter(([, family = '', version = '']) => {
        const limit = newest[family as keyof typeof newest];
        return limit === undefined || version.localeCompare(limit, 'en', { numeric: true }) > 0;
      })
      .map(([, family, version]) => `${relative(folder, file)}: ${family}_${version}`);
  });
  expect(tooNew).toEqual([]);
});

it('belongs to root, and only root may write', () => {
  const lines = execFileSync('dpkg-deb', ['--contents', debianPackage()], { encoding: 'utf8' }).trim().split('\n');
  expect(lines.filter((line) => !/^(l|[d-]rw[x-]r-[x-]r-[x-]) ?.* root\/root /.test(line))).toEqual([]);
});

// A path such as /src or /app is also a part of unrelated texts.
const isAmbiguous = skipped(repository.lastIndexOf('/') > 0, 'paths in packages', 'the checkout is directly below /');

it.skipIf(isAmbiguous)('names no folder of the machine that built it', () => {
  const found = files().filter((file) => readFileSync(file).includes(repository));
  expect(found.map((file) => relative(folder, file))).toEqual([]);
});

it('has an AppArmor profile for exactly the programs that create user namespaces without CAP_SYS_ADMIN', () => {
  const profile = readFileSync(join(folder, 'usr/lib/stellwerk/packaging/apparmor/stellwerk-vagga'), 'utf8');
  // The shell expands braces and stars as AppArmor does.
  const paths = /^profile \S+ \/(\S+) /m.exec(profile)?.[1];
  const names = execFileSync('bash', ['-c', `ls ${paths} | xargs -n 1 basename`], { cwd: folder, encoding: 'utf8' });
  expect(names).toBe('stellwerk-userns\nread-only\nvagga\n');
});
