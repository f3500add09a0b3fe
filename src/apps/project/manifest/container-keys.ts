// The keys that adjust a program's container, as the options of `docker run` do.
import { isIP } from 'node:net';
import { idNumber } from '../../../config/ids.ts';
import { plainAbsolutePath } from '../../../config/paths.ts';
import { mapping, optional, record } from '../../../config/record.ts';
import { boolean, checked, integer, matching, nullable, scalar, type ValueOf } from '../../../config/schema.ts';
import { shorthand } from '../../../config/tagged.ts';
import { type Rlimit, rlimit, rlimitName } from '../../../lithos/config/rlimits.ts';
import { key } from './declaration.ts';
import * as values from './values.ts';

export const hostGateway = 'host-gateway';
const hostAddress = scalar(`an IP address or ${hostGateway}`, (text) =>
  text === hostGateway || isIP(text) !== 0 ? text : null,
);

const tmpfsFields = record('a temporary folder', {
  size: optional(nullable(values.bytes('1Ki')), null),
  mode: optional(values.fileMode, 0o1777),
  exec: optional(boolean, false),
  user: optional(idNumber, 0),
  group: optional(idNumber, 0),
});

type Tmpfs = ValueOf<typeof tmpfsFields>;

const usualTmpfs: Tmpfs = { size: null, mode: 0o1777, exec: false, user: 0, group: 0 };

function tmpfsText({ size, mode, exec, user, group }: Tmpfs): object {
  return {
    ...(size !== null && { size: values.sizeText(size) }),
    ...(mode !== usualTmpfs.mode && { mode: values.fileModeText(mode) }),
    ...(exec && { exec }),
    ...(user !== 0 && { user }),
    ...(group !== 0 && { group }),
  };
}

const bothLimits = checked(integer({ min: -1, max: Number.MAX_SAFE_INTEGER }, 'a limit (-1 for none)'), (limit) => ({
  value: { soft: limit, hard: limit } as Rlimit,
}));

const minMemory = values.bytes('4Mi');

export const containerKeys = {
  'work-dir': key({
    type: plainAbsolutePath,
    default: null,
    defaultText: 'that of the source',
    inheritedBy: 'jobs',
    description: 'The working directory.',
    example: '/srv',
  }),
  groups: key({
    type: values.oneOrMore(matching(/^\w[\w.-]*$/, 'a group, as a number or as a name in the image')),
    default: null,
    inheritedBy: 'jobs',
    description: 'Further groups of the user, as numbers or as names in the image.',
    example: '[44]',
  }),
  'read-only-root': key({
    type: boolean,
    default: null,
    defaultText: '`false`',
    inheritedBy: 'jobs',
    description: 'In the image mode, only volumes and temporary folders are writable.',
    example: 'true',
  }),
  tmpfs: key({
    type: mapping(
      values.mountPoint,
      shorthand(
        checked(values.bytes('1Ki'), (size) => ({ value: { ...usualTmpfs, size } as Tmpfs })),
        tmpfsFields,
      ),
    ),
    default: null,
    inheritedBy: 'jobs',
    description:
      'Temporary folders in memory, by path: a size, or the keys `size`, `mode`, `exec`, `user` and `group`. `{}` selects the defaults.',
    example: '{/cache: 64Mi}',
    show: (all) => values.mapped(all, tmpfsText),
  }),
  'memory-limit': key({
    type: scalar<number | 'none'>(`${minMemory.expected}, or none`, (value) =>
      value === 'none' ? value : values.parseBytes(value, '4Mi'),
    ),
    default: null,
    defaultText: '`memory`',
    inheritedBy: 'jobs',
    description: 'The memory at which an instance is killed, or `none`. Only `memory` is reserved for it.',
    example: '4Gi',
    show: (limit) => (limit === 'none' ? limit : values.sizeText(limit)),
  }),
  'pids-limit': key({
    type: integer({ min: 1, max: 4_194_304 }, 'a count'),
    default: null,
    defaultText: 'that of the hosts',
    inheritedBy: 'jobs',
    description: 'The maximum number of processes and threads.',
    example: '100',
  }),
  ulimits: key({
    type: mapping(rlimitName, shorthand(bothLimits, rlimit)),
    default: null,
    inheritedBy: 'jobs',
    description:
      'Resource limits by their name in prlimit(1): a number, or the keys `soft` and `hard`. -1 is unlimited.',
    example: '{nofile: 65536}',
    show: (all) => values.mapped(all, (limit) => (limit.soft === limit.hard ? limit.soft : limit)),
  }),
  hostname: key({
    type: matching(/^\w[\w.-]{0,63}$/, 'a host name of up to 64 letters, digits, _, . and -'),
    default: null,
    defaultText: 'that of the instance, or [a lasting one](volumes.md#the-host-name)',
    inheritedBy: 'none',
    description: 'The host name that the program sees.',
    example: 'rabbit',
  }),
  'extra-hosts': key({
    type: mapping(values.hostAlias, values.oneOrMore(hostAddress)),
    default: null,
    inheritedBy: 'jobs',
    description:
      'Further entries of `/etc/hosts`: addresses by name. `host-gateway` is the host of the instance, whose network must be in `reaches`.',
    example: '{mail: 192.0.2.25}',
  }),
} as const;
