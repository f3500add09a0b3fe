/**
 * With `stellwerk doctor | head -1` the reader ends early. An ordinary command then ends too, but a daemon continues.
 */
export function endWithReader(isDaemon: boolean): void {
  for (const stream of [process.stdout, process.stderr]) {
    stream.on('error', (error: NodeJS.ErrnoException) => {
      // ABORT_ERR: the command has closed the stream itself.
      if (isDaemon || error.code === 'ABORT_ERR') return;
      if (error.code === 'EPIPE') process.exit(0);
      throw error;
    });
  }
}
