/**
 * Lines for the config of an sshd whose files are in a temporary folder. With SHLVL, bash does not read ~/.bashrc of this
 * machine's root, whose messages would become part of a command's output.
 */
export const sshdSettings = 'StrictModes no\nPidFile none\nPasswordAuthentication no\nSetEnv SHLVL=1\n';
