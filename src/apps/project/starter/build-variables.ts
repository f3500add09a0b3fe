// Makes `build.args` and `build.secrets` reach the steps of a generated Dockerfile.

/** npm, pnpm, Yarn 1 and Bun read their logins from this file. */
const secretFiles: Readonly<Record<string, string>> = { npmrc: '/root/.npmrc', netrc: '/root/.netrc' };

/** An argument is declared in each stage that runs something. Neither it nor a secret is a variable of the image. */
export function withBuildVariables(
  dockerfile: readonly string[],
  args: readonly string[],
  secrets: readonly string[],
): readonly string[] {
  const mounts = secrets.map((id) => `--mount=type=secret,id=${id}${placeOf(id)} `).join('');
  return dockerfile.flatMap((line, at) => {
    if (line.startsWith('RUN ')) return `RUN ${mounts}${line.slice('RUN '.length)}`;
    const runs = dockerfile
      .slice(at + 1)
      .find((each) => /^(?:FROM|RUN) /.test(each))
      ?.startsWith('RUN ');
    return line.startsWith('FROM ') && runs ? [line, ...args.map((name) => `ARG ${name}`)] : line;
  });
}

function placeOf(id: string): string {
  if (Object.hasOwn(secretFiles, id)) return `,target=${secretFiles[id]}`;
  return /^[A-Z_][A-Z\d_]*$/.test(id) ? `,env=${id}` : '';
}
