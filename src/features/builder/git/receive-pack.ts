// Stores the pack of a client. git checks each object, and that nothing is missing, before any of them is visible.
import { maxPackBytes } from './api.ts';
import { newRefName } from './kept-refs.ts';
import { readSection, section, zeroId } from './pkt-line.ts';
import { runGit, startGit } from './run-git.ts';

/** Returns the commit of each id, which may be that of a tag. It does not wait for `pack` to end, because some clients keep it open. */
export async function receivePack(
  repository: string,
  ids: readonly string[],
  shallow: readonly string[],
  pack: AsyncIterable<Buffer>,
): Promise<readonly string[]> {
  const { input, result } = startGit(repository, ['receive-pack', '--stateless-rpc', repository], {
    settings: [`receive.maxInputSize=${maxPackBytes}`, 'receive.shallowUpdate=true'],
  });
  const commands = ids.map((id, at) => `${zeroId} ${id} ${newRefName(Date.now())}${at === 0 ? '\0report-status' : ''}`);
  input.write(section([...shallow.map((id) => `shallow ${id}`), ...commands]));
  void (async () => {
    for await (const piece of pack) await new Promise((resolve) => input.write(piece, resolve));
    input.end();
  })();
  const { output, errors } = await result;
  const report = readSection(output)?.lines ?? [];
  if (report.filter((line) => line.startsWith('ok ')).length < ids.length) {
    const reason = errors || report.find((line) => line.startsWith('ng '))?.replace(/^ng \S+ /, '');
    throw new Error(`git has refused the objects. To check your repository, run "git fsck".\n${reason ?? ''}`.trim());
  }
  return Promise.all(ids.map((id) => commitOf(repository, id)));
}

export async function commitOf(repository: string, name: string): Promise<string> {
  const { isFine, output } = await runGit(repository, ['rev-parse', '--verify', '--quiet', `${name}^{commit}`]);
  if (!isFine) throw new Error(`${name} is no commit`);
  return output.toString().trim();
}
