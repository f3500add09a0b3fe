import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { portabilityProblems } from '../../scripts/package/portability.mjs';
import { installUpstreamUws, readUpstreamUws } from '../../scripts/package/upstream-uws.mjs';
import { loadUws } from '../../src/http/backends/uws.ts';

let folder: string;
const at = (path: string): string => join(folder, path);
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'packaging-'));
});
afterEach(() => rmSync(folder, { recursive: true }));

function compile(path: string, source: string, ...options: readonly string[]): void {
  execFileSync('gcc', ['-shared', '-fPIC', '-o', at(path), '-xc', '-', '-xnone', ...options], { input: source });
}

describe('a release of uWebSockets.js', () => {
  const target = { arch: process.arch, abi: process.versions.modules };
  const name = `uws_linux_${target.arch}_${target.abi}.node`;

  /** Has the layout of a release, with an addon that exports nothing. */
  function release(manifest: object = {}, abi = target.abi): string {
    mkdirSync(at('release'), { recursive: true });
    writeFileSync(
      at('release/package.json'),
      JSON.stringify({ name: 'uWebSockets.js', version: '20.56.0', ...manifest }),
    );
    writeFileSync(at('release/source_commit'), 'c0ffee\n');
    compile(`release/${name}`, `int getpid(void); void node_register_module_v${abi}(void) { getpid(); }`);
    return at('release');
  }

  it('is installed from an archive, and the agent accepts only the recorded file', () => {
    release();
    execFileSync('tar', ['-czf', 'release.tar.gz', 'release'], { cwd: folder });
    installUpstreamUws(readUpstreamUws(at('release.tar.gz'), [target]), [target], at('program'));
    const source = createHash('sha256')
      .update(readFileSync(at(`release/${name}`)))
      .digest('hex');
    expect(JSON.parse(readFileSync(at('program/prebuilds/uws-release.json'), 'utf8'))).toEqual({
      version: '20.56.0',
      commit: 'c0ffee',
      binaries: { [`${target.arch}_${target.abi}`]: { source, patched: source } },
    });
    writeFileSync(at(`program/prebuilds/linux-${target.arch}/uws_${target.abi}.node`), 'other', { flag: 'a' });
    expect(() => loadUws(at('program'))).toThrow(`expected ${source}`);
  });

  it('is refused if it is another package or version, or does not fit Node.js', () => {
    expect(() => readUpstreamUws(at('none'), [target])).toThrow('no such file or folder');
    expect(() => readUpstreamUws(release({ name: 'uwebsockets' }), [target])).toThrow('names it uwebsockets');
    expect(() => readUpstreamUws(release({ version: '21.0.0' }), [target])).toThrow('version 21.0.0; expected 20.x');
    expect(() => readUpstreamUws(release(), [{ ...target, abi: '999' }])).toThrow(/has no uws_linux_\w+_999\.node/);
    expect(() => readUpstreamUws(release({}, '93'), [target])).toThrow(`not built for the module ABI ${target.abi}`);
    writeFileSync(at(`release/${name}`), 'version https://git-lfs.github.com/spec/v1');
    expect(() => readUpstreamUws(at('release'), [target])).toThrow('is not a library for Linux');
    expect(() => readUpstreamUws(at(`release/${name}`), [target])).toThrow('expected a folder or a tar archive');
  });
});

describe('the check of compiled files', () => {
  it('refuses symbols of glibc 2.35 and libstdc++ 12, except in uWebSockets.js', () => {
    mkdirSync(at('program'));
    writeFileSync(at('versions'), 'GLIBC_2.35 { a; }; GLIBCXX_3.4.30 { b; }; CXXABI_1.3.13 { c; };');
    compile('new.so', 'void a(void) {} void b(void) {} void c(void) {}', `-Wl,--version-script=${at('versions')}`);
    for (const file of ['hash.node', 'uws_137.node']) {
      compile(`program/${file}`, 'void a(void), b(void), c(void); void all(void) { a(); b(); c(); }', at('new.so'));
    }
    expect(portabilityProblems(at('program'))).toEqual([
      'hash.node needs GLIBC_2.35, but the limit is 2.34',
      'hash.node needs GLIBCXX_3.4.30, but the limit is 3.4.29',
    ]);
  });

  it('refuses a file for arm64 that loads only with small pages', () => {
    for (const bytes of [4096, 65_536]) {
      compile(`${bytes}.node`, 'void a(void) {}', `-Wl,-z,max-page-size=${bytes}`);
      const library = readFileSync(at(`${bytes}.node`));
      // EM_AARCH64 of elf(5), so that the test needs no cross compiler.
      library.writeUInt16LE(183, 18);
      writeFileSync(at(`${bytes}.node`), library);
    }
    expect(portabilityProblems(folder)).toEqual(['4096.node does not load with pages larger than 4096 bytes']);
  });
});
