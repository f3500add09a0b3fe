/** Returns package.json as the npm package contains it. */
export function publishedManifest({ scripts, devDependencies, ...manifest }) {
  // The scripts are only for development, and npm warns about them. On Windows, npm starts a command with the interpreter
  // of its first line, and there is no /bin/sh.
  return { ...manifest, bin: { ...manifest.bin, stellwerk: 'bin/stellwerk.js' } };
}
