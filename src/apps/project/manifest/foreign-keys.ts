// The names that Compose, Kubernetes and hosting platforms have for keys of a manifest.

const byOwnKey: Readonly<Record<string, readonly string[]>> = {
  environ: ['env', 'envs', 'environment', 'env-vars', 'vars', 'variables'],
  http: ['domain', 'domains', 'host', 'hosts', 'url', 'route', 'routes', 'ingress'],
  instances: ['replicas', 'scale', 'count', 'num-replicas', 'num-instances'],
  check: ['healthcheck', 'health-check', 'health', 'healthcheck-path', 'health-check-path', 'readiness-probe'],
  at: ['schedule', 'cron'],
  jobs: ['cron', 'crons', 'cronjobs', 'schedule'],
  run: ['cmd', 'start', 'start-command', 'entrypoint'],
  prepare: ['release', 'release-command', 'predeploy', 'pre-deploy', 'pre-deploy-command', 'migrate'],
  processes: ['services', 'workers'],
  volumes: ['volume', 'disk', 'disks'],
  port: ['ports', 'expose', 'internal-port', 'container-port'],
  after: ['depends-on'],
  memory: ['mem', 'mem-limit', 'ram'],
  name: ['app', 'service'],
  tls: ['ssl', 'https'],
  'stop-within': ['stop-grace-period', 'kill-timeout'],
};

/** The keys that may be meant. `internalPort` counts as `internal-port`. */
export function ownKeysFor(foreign: string): readonly string[] {
  const name = foreign.replace(/(?<=[a-z])[A-Z]/g, '-$&').toLowerCase();
  return Object.keys(byOwnKey).filter((own) => byOwnKey[own]?.includes(name));
}
