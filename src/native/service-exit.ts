/** EX_CONFIG of sysexits.h. */
const misconfigured = 78;

/** Errors of the host that are temporary, or that can be solved without changing our configuration. */
const passing = new Set(['ENOSPC', 'EDQUOT', 'EROFS', 'EIO', 'ENOMEM', 'EMFILE', 'ENFILE', 'EAGAIN']);

export function mayPass(error: unknown): boolean {
  return error instanceof Error && passing.has((error as NodeJS.ErrnoException).code ?? '');
}

/**
 * The exit code after a start that failed because of options or files, which a restart cannot solve. Returns `usual`,
 * or 78 under systemd, because the units list 78 in RestartPreventExitStatus=. The usual codes are also used for
 * temporary failures.
 */
export function incurable(usual: number, env: Readonly<Record<string, string | undefined>> = process.env): number {
  return isUnderSystemd(env) ? misconfigured : usual;
}

export function isUnderSystemd(env: Readonly<Record<string, string | undefined>> = process.env): boolean {
  return (env.NOTIFY_SOCKET ?? '') !== '';
}

/** Describes an error for operators. For temporary errors of the host, adds what is wrong and how to check it. */
export function startProblem(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  const { code, path, syscall } = error as NodeJS.ErrnoException;
  const where = path ?? '/';
  switch (code) {
    case 'ENOSPC':
    case 'EDQUOT':
      return `${path ?? syscall}: the disk is full (${code}): make room there, then this starts by itself; see: df -h ${where}; df -i ${where}`;
    case 'EROFS':
      return `${path ?? syscall}: the file system is mounted read-only (${code}); see: findmnt -T ${where}`;
    default:
      return error.message;
  }
}
