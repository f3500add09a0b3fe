// The same containers under Debian's Docker, on a booted host of its own.
import { until } from '../../test/support/until.ts';
import { appCommand, appMib, patiently } from './cluster.ts';
import { bodyOf, type Machine } from './lab.ts';

const firstPort = 9_000;
/** Docker's default. It starts a process in the container for each check, and would saturate two cores at our interval. */
const checkInterval = '30s';

export class DockerHost {
  readonly machine: Machine;
  readonly #client: Machine;
  #count = 0;

  constructor(machine: Machine, client: Machine) {
    [this.machine, this.#client] = [machine, client];
  }

  async growTo(count: number): Promise<void> {
    const { booted } = this.machine;
    if (this.#count === 0) {
      await booted.must(`set -e; mkdir -p /root/image/bin /root/image/www; cd /root/image; cp /bin/busybox bin
        ln -s busybox bin/sh; printf app > www/index.html; tar -c . | docker import - app`);
    }
    const check = `--health-cmd '/bin/busybox wget -q --spider http://127.0.0.1:8080/' --health-interval ${checkInterval}`;
    while (this.#count < count) {
      const options = `--restart always --memory ${appMib}m --publish ${firstPort + this.#count++}:8080 ${check}`;
      await booted.must(`docker run --detach ${options} app ${appCommand.join(' ')}`);
    }
    await this.untilServing();
  }

  async untilServing(): Promise<void> {
    for (let port = firstPort; port < firstPort + this.#count; port++) {
      const answers = async (): Promise<boolean> =>
        (await bodyOf(this.#client, this.machine, `http://docker:${port}/`)) === 'app';
      await until(answers, { ...patiently, what: `an answer of Docker on port ${port}` });
    }
  }
}
