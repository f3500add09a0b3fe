// Remembers the cluster that a setup has formed.
import { isIP } from 'node:net';
import { errorText } from '../../base/error-text.ts';
import { hasLocalAgent } from '../../client/local-agent.ts';
import { changeKnown } from '../remote/clusters/file.ts';
import { afterSetup, type Formed } from '../remote/clusters/known.ts';

/** `target` is a host as the user has named it to ssh. */
export function deployUrl(target: string, user: string): string {
  const host = target.replace(/^ssh:\/\//, '').replace(/^.*@/, '');
  return `ssh://${user}@${isIP(host) === 6 ? `[${host}]` : host}`;
}

/** Returns the last lines of the setup, which has succeeded even if this fails. */
export async function rememberCluster(formed: Formed, mayDeploy: boolean): Promise<readonly string[]> {
  const next = `${mayDeploy ? 'Next' : 'When your key is allowed'}, in the folder of a project:`;
  try {
    let name = '';
    const { current } = changeKnown((before) => {
      const [known, cluster] = afterSetup(before, formed);
      name = cluster.name;
      return known;
    });
    const isUsual = current === name && !(await hasLocalAgent());
    const isTaken = formed.name !== undefined && formed.name !== name;
    return [
      `This computer knows the cluster as ${name}${isTaken ? `, because ${formed.name} is another one` : ''}. See: stellwerk clusters --help`,
      next,
      isUsual ? '  stellwerk deploy' : `  stellwerk deploy --to ${name}`,
    ];
  } catch (error) {
    return [
      `warning: the cluster is not remembered: ${errorText(error)}`,
      next,
      `  stellwerk deploy --to ${formed.hosts[0]}`,
    ];
  }
}
