/** Exit codes of vagga itself. The exit code of a command, or 128 + signal, is returned unchanged. */
export const exitCodes = {
  ok: 0,
  /** A step or an internal operation failed, or `_clean` or `_verify` found a problem. */
  failed: 1,
  /** The version cannot be known before a build. */
  notReady: 29,
  /** Failed build, unknown command, invalid command options, or invalid id maps. */
  launcher: 121,
  /** Invalid arguments, or running as root is not allowed. */
  arguments: 122,
  /** A mount or volume failed, or the program does not exist. */
  container: 124,
  /** Error in vagga.yaml, the settings or the environment. */
  config: 126,
  /** No command given, no children to supervise, or a child cannot start. */
  nothing: 127,
} as const;
