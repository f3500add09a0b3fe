import { parsePlatform, platformName } from '../../../oci/platform.ts';
import type { PlanRequest } from '../plan.ts';
import { Mistake } from './mistake.ts';

const aliases = new Map([
  ['linux/x86_64', 'linux/amd64'],
  ['linux/amd64/v1', 'linux/amd64'],
  ['linux/aarch64', 'linux/arm64'],
  ['linux/arm64/v8', 'linux/arm64'],
  ['linux/i386', 'linux/386'],
  ['linux/arm', 'linux/arm/v7'],
  ['linux/armhf', 'linux/arm/v7'],
  ['linux/armel', 'linux/arm/v6'],
]);

/** Reads the value of `FROM --platform`. */
export function platformOf(text: string, buildPlatform: string): string {
  if (text === 'linux') return buildPlatform;
  const platform = parsePlatform(text.toLowerCase().replace(/\/$/, ''));
  if (platform === null) throw new Mistake(`--platform=${text} is not a Linux platform such as linux/amd64`);
  const name = platformName(platform);
  return aliases.get(name) ?? name;
}

/** `BUILDPLATFORM`, `TARGETARCH` and so on. */
export function platformArguments({ buildPlatform, targetPlatform }: PlanRequest): readonly [string, string][] {
  return Object.entries({ BUILD: buildPlatform, TARGET: targetPlatform }).flatMap(([prefix, platform]) => {
    const [os = '', architecture = '', variant = ''] = platform.split('/');
    const parts = { PLATFORM: platform, OS: os, OSVERSION: '', ARCH: architecture, VARIANT: variant };
    return Object.entries(parts).map(([name, value]): [string, string] => [prefix + name, value]);
  });
}
