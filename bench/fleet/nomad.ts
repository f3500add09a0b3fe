// The same containers and checks under Nomad with Debian's Docker, on a booted host of its own.
import { realpathSync } from 'node:fs';
import { until } from '../../test/support/until.ts';
import { need } from '../programs.ts';
import { appCommand, appMib } from './cluster.ts';
import { appImage, importAppImage, untilPortsServe } from './docker.ts';
import type { Lab, Machine } from './lab.ts';

const firstPort = 9_000;
const startMs = 120_000;

/** Server and client in one agent, as on a single host. It contacts nothing but Docker and its containers. */
const agentConfig = `data_dir = "/var/lib/nomad"
bind_addr = "127.0.0.1"
advertise {
  http = "127.0.0.1"
  rpc = "127.0.0.1"
  serf = "127.0.0.1"
}
disable_update_check = true
disable_anonymous_signature = true
consul {
  auto_advertise = false
  client_auto_join = false
  server_auto_join = false
}
server {
  enabled = true
  bootstrap_expect = 1
}
client {
  enabled = true
  network_interface = "eth0"
  # A virtual machine may not tell its clock rate.
  cpu_total_compute = 4000
  options = {
    "fingerprint.denylist" = "env_aws,env_azure,env_digitalocean,env_gce,consul,vault"
    "driver.allowlist" = "docker"
  }
}
`;

/** The check is the default one of our apps. */
function jobOf(name: string, port: number): string {
  return `job "${name}" {
  group "web" {
    network {
      port "http" {
        static = ${port}
        to = 8080
      }
    }
    ephemeral_disk { size = 101 }
    service {
      provider = "nomad"
      port = "http"
      check {
        type = "http"
        path = "/"
        interval = "2s"
        timeout = "1s"
      }
    }
    task "web" {
      driver = "docker"
      config {
        image = "${appImage}"
        command = "${appCommand[0]}"
        args = ${JSON.stringify(appCommand.slice(1))}
        ports = ["http"]
      }
      resources {
        cpu = 10
        memory = ${appMib}
      }
    }
  }
}
`;
}

async function passingChecks({ booted }: Machine): Promise<number> {
  const get = async <Answer>(path: string): Promise<Answer> =>
    JSON.parse(await booted.must(`curl -sSf http://127.0.0.1:4646/v1/${path}`));
  let count = 0;
  for (const { ID, ClientStatus } of await get<readonly { ID: string; ClientStatus: string }[]>('allocations')) {
    if (ClientStatus !== 'running') continue;
    const checks = await get<Record<string, { readonly Status: string }>>(`client/allocation/${ID}/checks`);
    count += Object.values(checks).filter(({ Status }) => Status === 'success').length;
  }
  return count;
}

/** Returns when all apps answer `client`, and pass their checks. */
export async function startNomad(lab: Lab, client: Machine, count: number): Promise<Machine> {
  const program = realpathSync(need('nomad'));
  const machine = await lab.add('nomad', 'docker');
  const { booted } = machine;
  booted.copyIn(program, '/usr/local/bin/nomad');
  await importAppImage(machine);
  const start =
    'systemd-run --unit nomad --property TasksMax=infinity /usr/local/bin/nomad agent -config /etc/nomad.hcl';
  await booted.must(`cat > /etc/nomad.hcl && ${start}`, { input: agentConfig });
  await booted.until('nomad node status | grep -w ready || { journalctl -u nomad -n 5 -o cat; false; }', startMs);
  const ports = Array.from({ length: count }, (_, at) => firstPort + at);
  for (const port of ports) await booted.must('nomad job run -detach -', { input: jobOf(`app${port}`, port) });
  await until(async () => (await passingChecks(machine)) === count, {
    what: 'the checks of Nomad',
    limitMs: startMs,
    intervalMs: 2_000,
    retryErrors: true,
  });
  await untilPortsServe(client, machine, ports);
  return machine;
}
