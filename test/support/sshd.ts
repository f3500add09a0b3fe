/**
 * Lines for the config of an sshd whose files are in a temporary folder. With SHLVL, bash does not read ~/.bashrc of this
 * machine's root, whose messages would become part of a command's output. The default key exchange would take
 * more CPU time than most commands.
 */
export const sshdSettings =
  'StrictModes no\nPidFile none\nPasswordAuthentication no\nSetEnv SHLVL=1\nKexAlgorithms curve25519-sha256\n';
