import type { Archive } from './sources.ts';

/** A suite on a mirror, as in a line of sources.list. */
export interface Suite {
  readonly mirror: string;
  readonly suite: string;
}

/** Releases before Debian 11, which changed the layout of security updates. */
const oldSecurity = ['wheezy', 'jessie', 'stretch', 'buster'];
/** Rolling releases have no separate update suites. */
const rolling = ['sid', 'unstable', 'experimental', 'rc-buggy'];
/** Releases from before the merge of `/bin` and `/usr/bin`. */
const splitUsr = ['wheezy', 'jessie', 'stretch', 'precise', 'trusty', 'xenial', 'bionic'];

export function hasMergedUsr(codename: string): boolean {
  return !splitUsr.includes(codename);
}

/** The first suite is the release itself and is required. A mirror may lack the others. */
export function debianSuites(codename: string, { mirror, security }: Archive): readonly Suite[] {
  if (rolling.includes(codename)) return [{ mirror, suite: codename }];
  const place = security ?? mirror.replace(/\/debian$/, '/debian-security');
  const suite = oldSecurity.includes(codename) ? `${codename}/updates` : `${codename}-security`;
  return [
    { mirror, suite: codename },
    { mirror, suite: `${codename}-updates` },
    ...(place === mirror ? [] : [{ mirror: place, suite }]),
  ];
}

export function ubuntuSuites(codename: string, mirror: string): readonly Suite[] {
  return ['', '-updates', '-security'].map((kind) => ({ mirror, suite: `${codename}${kind}` }));
}

/** Debian's name for a Node architecture; null if unknown. */
export function debianArchitecture(nodes: string): string | null {
  const names: Readonly<Record<string, string>> = {
    x64: 'amd64',
    ia32: 'i386',
    arm64: 'arm64',
    arm: 'armhf',
    ppc64: 'ppc64el',
    s390x: 's390x',
    riscv64: 'riscv64',
    loong64: 'loong64',
  };
  return names[nodes] ?? null;
}

/** Ubuntu serves its ports from a separate mirror. */
export function ubuntuMirrorOf(architecture: string): string {
  return ['amd64', 'i386'].includes(architecture)
    ? 'http://archive.ubuntu.com/ubuntu'
    : 'http://ports.ubuntu.com/ubuntu-ports';
}

export const debianArchive: Archive = {
  mirror: 'http://deb.debian.org/debian',
  security: 'http://deb.debian.org/debian-security',
};

/** Maps `version` of !UbuntuRelease to the codename. */
export const ubuntuCodenames: ReadonlyMap<string, string> = new Map([
  ['12.04', 'precise'],
  ['14.04', 'trusty'],
  ['14.10', 'utopic'],
  ['15.04', 'vivid'],
  ['15.10', 'wily'],
  ['16.04', 'xenial'],
  ['18.04', 'bionic'],
  ['20.04', 'focal'],
  ['22.04', 'jammy'],
  ['24.04', 'noble'],
]);
