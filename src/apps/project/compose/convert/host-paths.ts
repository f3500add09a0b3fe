// Recognises bind mounts that reach into the host's own system.
import { isBelow } from '../../../../config/paths.ts';

/** Images have their own time zones and certificates, and lithos writes the files for name resolution. */
const needless = [
  ...['/etc/localtime', '/etc/timezone', '/etc/TZ', '/usr/share/zoneinfo', '/etc/machine-id', '/etc/resolv.conf'],
  ...['/etc/ssl/certs', '/etc/ca-certificates', '/usr/share/ca-certificates', '/dev/urandom', '/dev/random'],
];

const systemTrees = [
  ...['/proc', '/sys', '/dev', '/run', '/var/run', '/boot', '/bin', '/sbin', '/lib', '/lib64'],
  ...['/usr/bin', '/usr/sbin', '/usr/lib', '/usr/src', '/var/lib/docker', '/var/log/journal', '/tmp/.X11-unix'],
];

const systemPaths = [
  ...['/', '/etc', '/home', '/root', '/usr', '/var', '/var/lib', '/var/log'],
  ...['passwd', 'group', 'shadow', 'hosts', 'hostname', 'os-release'].map((name) => `/etc/${name}`),
];

/** `path` lies outside the project. Null: it is an ordinary file or folder. */
export function hostPathKind(path: string): 'needless' | 'engine' | 'system' | null {
  if (needless.some((top) => isBelow(path, top))) return 'needless';
  if (/(?:docker|podman|containerd)\.sock(?:\.raw)?$/.test(path)) return 'engine';
  return systemPaths.includes(path) || systemTrees.some((top) => isBelow(path, top)) ? 'system' : null;
}
