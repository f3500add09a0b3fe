// Where the builder's service keeps its files on a host.

export const socketPath = '/run/stellwerk/builder.sock';
export const builderUser = 'stellwerk-builder';

/** Only root may write to these two. */
export const stateFolder = '/var/lib/stellwerk/builder';
export const runFolder = '/run/stellwerk-builder';

/** A sparse file with ext4. Its size is the limit of the disk. */
export const diskFile = `${stateFolder}/disk.img`;
export const diskFolder = `${stateFolder}/disk`;
export const cachesFolder = `${diskFolder}/caches`;

/** The sandbox has no /usr/local. */
export const programFolders = ['/usr/sbin', '/usr/bin', '/sbin', '/bin'] as const;
