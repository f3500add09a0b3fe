// The same containers under Debian's Docker, on a booted host of its own.
import { until } from '../../test/support/until.ts';
import { appCommand, appMib, patiently } from './cluster.ts';
import { bodyOf, type Machine } from './lab.ts';

const firstPort = 9_000;
/** Docker's default. It starts a process in the container for each check, and would saturate two cores at our interval. */
const checkInterval = '30s';

/** Nomad would pull an image with the tag `latest`. */
export const appImage = 'app:1';

export async function importAppImage({ booted }: Machine): Promise<void> {
  await booted.must(`set -e; mkdir -p /root/image/bin /root/image/www; cd /root/image; cp /bin/busybox bin
    ln -s busybox bin/sh; printf app > www/index.html; tar -c . | docker import - ${appImage}`);
}

export async function untilPortsServe(client: Machine, server: Machine, ports: readonly number[]): Promise<void> {
  for (const port of ports) {
    const answers = async (): Promise<boolean> => (await bodyOf(client, server, `http://docker:${port}/`)) === 'app';
    await until(answers, { ...patiently, what: `an answer of Docker on port ${port}` });
  }
}

export class DockerHost {
  readonly machine: Machine;
  readonly #client: Machine;
  #count = 0;

  constructor(machine: Machine, client: Machine) {
    [this.machine, this.#client] = [machine, client];
  }

  async growTo(count: number): Promise<void> {
    const { booted } = this.machine;
    if (this.#count === 0) await importAppImage(this.machine);
    const check = `--health-cmd '/bin/busybox wget -q --spider http://127.0.0.1:8080/' --health-interval ${checkInterval}`;
    while (this.#count < count) {
      const options = `--restart always --memory ${appMib}m --publish ${firstPort + this.#count++}:8080 ${check}`;
      await booted.must(`docker run --detach ${options} ${appImage} ${appCommand.join(' ')}`);
    }
    await this.untilServing();
  }

  untilServing(): Promise<void> {
    const ports = Array.from({ length: this.#count }, (_, at) => firstPort + at);
    return untilPortsServe(this.#client, this.machine, ports);
  }
}
