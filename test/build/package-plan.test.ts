import { spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { planPackages } from '../../scripts/package/plan.mjs';
import { neededLibstdcxx } from '../../scripts/package/portability.mjs';
import { makeStamped, readStamp, writeStamp } from '../../scripts/package/stamp.mjs';
import { packageRoot } from '../../src/native/load.ts';

const folder = mkdtempSync(join(tmpdir(), 'package-plan-'));
afterAll(() => rmSync(folder, { recursive: true }));

describe('the plan of packages', () => {
  const without = (missing: RegExp, own = 'amd64') => ({ own, has: (program: string) => !missing.test(program) });
  const noCompiler = 'programs for arm64: aarch64-linux-gnu-g++ is missing (apt-get install g++-aarch64-linux-gnu)';
  const noRpm = 'RPM package: rpmbuild is missing (apt-get install rpm)';

  it('has everything on a machine with all tools', () => {
    expect(planPackages({}, without(/none/))).toMatchObject({
      architectures: ['amd64', 'arm64'],
      formats: ['deb', 'rpm', 'archive', 'npm'],
      omitted: [],
    });
  });

  it('omits what lacks a tool, and names its package', () => {
    expect(planPackages({}, without(/g\+\+|rpm|dpkg/))).toEqual({
      architectures: ['amd64'],
      compilable: ['amd64'],
      formats: ['archive', 'npm'],
      omitted: [noCompiler, 'Debian package: dpkg-deb is missing (apt-get install dpkg)', noRpm],
      refused: [],
    });
    expect(planPackages({}, without(/x86/, 'arm64')).omitted.join()).toContain('install g++-x86-64-linux-gnu)');
  });

  it('refuses if that was asked for, or if nothing is left', () => {
    expect(planPackages({ arch: ['arm64'], only: ['rpm'] }, without(/g\+\+|rpm/)).refused).toEqual([noCompiler, noRpm]);
    expect(planPackages({}, without(/rpm|dpkg|tar/)).refused).toHaveLength(4);
    expect(planPackages({}, without(/readelf/)).refused.join()).toContain('binutils');
  });

  it('mentions an unwanted architecture only if the npm package lacks it', () => {
    expect(planPackages({ arch: ['amd64'], only: ['deb'] }, without(/g\+\+|rpm/)).omitted).toEqual([]);
    expect(planPackages({ arch: ['amd64'], only: ['npm'] }, without(/g\+\+|rpm/)).omitted).toEqual([noCompiler]);
  });
});

it.each([
  ['3.4.21', '1.3', 11],
  ['3.4.30', '1.3.13', 12],
  ['3.4.32', '1.3.9', 13],
  ['3.4.29', '1.3.15', 14],
])('a package with GLIBCXX_%s and CXXABI_%s depends on libstdc++ %i', (library, abi, major) => {
  expect(neededLibstdcxx((family) => (family === 'GLIBCXX' ? library : abi))).toBe(major);
});

it('a stamp holds only for the content that was built', () => {
  const [file, stamp] = [join(folder, 'a.deb'), { sources: 'digest', hasOwnUws: false }];
  expect(readStamp(file, folder)).toBeNull();
  writeFileSync(file, 'built');
  writeStamp(file, stamp, folder);
  expect(readStamp(file, folder)).toEqual(stamp);
  writeFileSync(file, 'bui');
  expect(readStamp(file, folder)).toBeNull();
});

it('an interrupted build leaves the earlier package in place', () => {
  const [out, stamp] = [join(folder, 'out'), { sources: 'digest', hasOwnUws: false }];
  const write = (text: string) => (into: string) => {
    writeFileSync(join(into, 'a.deb'), text);
    if (text === 'half') throw new Error('the disk is full');
    return join(into, 'a.deb');
  };
  const file = makeStamped(out, write('first'), stamp, folder);
  expect(() => makeStamped(out, write('half'), stamp, folder)).toThrow('the disk is full');
  expect([readFileSync(file, 'utf8'), readStamp(file, folder)]).toEqual(['first', stamp]);
  makeStamped(out, write('second'), stamp, folder);
  expect([readFileSync(file, 'utf8'), readdirSync(out)]).toEqual(['second', ['a.deb']]);
});

it('an npm package for the other architecture refuses the commands of a host, and runs the others', () => {
  const other = process.arch === 'x64' ? 'arm64' : 'x64';
  for (const name of ['package.json', 'bin', 'dist'])
    cpSync(join(packageRoot(), name), join(folder, name), {
      recursive: true,
      filter: (path) => !path.endsWith('.map'),
    });
  mkdirSync(join(folder, 'prebuilds', `linux-${other}`), { recursive: true });
  const run = (...words: readonly string[]) =>
    spawnSync(process.execPath, ['bin/stellwerk.js', ...words], { cwd: folder, encoding: 'utf8' });
  const stderr = expect.stringContaining(`only for ${other}, but this machine is ${process.arch}`);
  expect(run('lithos', 'check')).toMatchObject({ status: 1, stderr });
  expect(run('init', '--print')).toMatchObject({ status: 0, stdout: expect.stringContaining('FROM node') });
});
