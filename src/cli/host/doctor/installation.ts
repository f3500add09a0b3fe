import { createHash } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { version } from '../../../base/version.ts';
import { backendStatus } from '../../../http/backends/choose.ts';
import { containerAddon } from '../../../native/container.ts';
import { loadAddon, packageRoot } from '../../../native/load.ts';
import { featureWorkers } from './features.generated.ts';
import type { Finding } from './finding.ts';

const reinstall = 'install the package again (Debian: apt-get install --reinstall ./stellwerk_*.deb)';

/** The product cannot run without these features. */
const requiredOfKernel = new Set(['pidfd']);
const fixes: Readonly<Record<string, string>> = {
  userNamespaces:
    'run as root, or allow them: sysctl -w kernel.unprivileged_userns_clone=1 (Debian) or user.max_user_namespaces=10000',
  pidfd: 'use Linux 5.3 or newer',
};

/**
 * Tests kernel features instead of comparing versions. Empty if the addon cannot be loaded, which `installation`
 * reports.
 */
export function kernel(): readonly Finding[] {
  let features: ReturnType<ReturnType<typeof containerAddon>['probe']>;
  try {
    features = containerAddon().probe();
  } catch {
    return [];
  }
  return features.map(({ feature, available, detail }) => {
    const fix = available ? undefined : fixes[feature];
    return {
      feature,
      available,
      detail,
      ...(fix === undefined ? {} : { fix }),
      ...(requiredOfKernel.has(feature) ? { required: true } : {}),
    };
  });
}

export function installation(): readonly Finding[] {
  return [node(), glibc(), addons(), httpBackend(), packageFiles(packageRoot())];
}

function node(): Finding {
  const { engines } = JSON.parse(readFileSync(join(packageRoot(), 'package.json'), 'utf8')) as {
    readonly engines: { readonly node: string };
  };
  const min = /\d+\.\d+/.exec(engines.node)?.[0] ?? '0.0';
  const [major = 0, minor = 0] = process.versions.node.split('.').map(Number);
  const [minMajor = 0, minMinor = 0] = min.split('.').map(Number);
  const available = major > minMajor || (major === minMajor && minor >= minMinor);
  const detail = `${process.version}, ${process.execPath}`;
  if (available) return { feature: 'node', available, detail, required: true };
  const fix = `install Node.js ${min} or newer, or the Debian package, which contains it`;
  return { feature: 'node', available, detail: `${detail}; ${min} or newer is needed`, fix, required: true };
}

/** Only for information, because the addons report whether the version is sufficient. */
function glibc(): Finding {
  // The network part of the report resolves host names, which can be slow.
  Object.assign(process.report, { excludeNetwork: true });
  const { header } = process.report.getReport() as unknown as { readonly header: { glibcVersionRuntime?: string } };
  const { glibcVersionRuntime: its } = header;
  if (its !== undefined) return { feature: 'glibc', available: true, detail: its };
  const detail = 'this system has another C library; the native programs need glibc';
  return { feature: 'glibc', available: false, detail, fix: 'use a distribution with glibc, such as Debian' };
}

function addons(): Finding {
  const feature = 'nativeAddons';
  for (const name of ['container', 'scanner', 'hash', 'sync', 'wal'] as const) {
    try {
      loadAddon(name);
    } catch (error) {
      const [detail = ''] = (error as Error).message.split('\n');
      const fix = detail.includes('GLIBC')
        ? 'use a newer distribution: its C library is too old for this build of Stellwerk'
        : reinstall;
      return { feature, available: false, detail, fix, required: true };
    }
  }
  return { feature, available: true, detail: 'container, scanner, hash, sync, wal', required: true };
}

/** Never reported as missing, because node:http always works. It answers half as many requests. */
function httpBackend(): Finding {
  const { backend, fallback_reason: reason } = backendStatus();
  const detail = reason === null ? backend : `${backend}, the slower one: ${reason}`;
  return { feature: 'httpBackend', available: true, detail };
}

/** Lists of checksums, each with the folder to which its paths are relative. */
function sumFiles(root: string) {
  return [
    { file: '/var/lib/dpkg/info/stellwerk.md5sums', base: '/', algorithm: 'md5' },
    { file: join(root, 'SHA256SUMS'), base: root, algorithm: 'sha256' },
  ];
}

/** Compares the package's files with its checksums. */
export function packageFiles(root: string, lists = sumFiles(root)): Finding {
  const feature = 'packageFiles';
  const parts = [`Stellwerk ${version} in ${root}`];
  for (const { file, base, algorithm } of lists) {
    if (!existsSync(file)) continue;
    const entries = readFileSync(file, 'utf8')
      .split('\n')
      .flatMap((line) => {
        const [, sum, path] = /^([0-9a-f]+) [ *](.+)$/.exec(line) ?? [];
        return sum === undefined || path === undefined ? [] : [{ sum, path: join(base, path) }];
      });
    // The Debian package may be installed next to the copy that is running.
    if (!entries.some(({ path }) => path.startsWith(`${root}/`))) continue;
    const wrong = entries.flatMap(({ sum, path }) => {
      const found = sumOf(path, algorithm);
      return found === sum ? [] : [`${path} ${found === null ? 'is missing' : 'is damaged'}`];
    });
    if (wrong.length > 0) {
      const more = wrong.length > 3 ? ` and ${wrong.length - 3} more` : '';
      const detail = `${wrong.slice(0, 3).join(', ')}${more}`;
      return { feature, available: false, detail, fix: reinstall, required: true };
    }
    parts.push(`${entries.length} files as they were packaged`);
  }
  for (const path of neededFiles) {
    if (existsSync(join(root, path))) continue;
    return { feature, available: false, detail: `${join(root, path)} is missing`, fix: reinstall, required: true };
  }
  return { feature, available: true, detail: parts.join(', '), required: true };
}

/** One file of each part. If there is no list of checksums, these show whether the copy is complete. */
const neededFiles = [
  ...['bin/stellwerk.js', 'dist/main.js', 'dist/agent.cjs', 'dist/libraries.txt', 'dist/web/index.html'],
  ...['bulk', 'front', 'log-search', 'reader', 'scheduler', 'sync', ...featureWorkers].map(
    (thread) => `dist/${thread}-worker.cjs`,
  ),
];

function sumOf(path: string, algorithm: string): string | null {
  try {
    return createHash(algorithm).update(readFileSync(path)).digest('hex');
  } catch {
    return null;
  }
}
