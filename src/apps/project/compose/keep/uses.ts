// Decides by the keys in which a variable is used whether a release may record its value.
import { appVariableIn } from '../../../model/app-variables.ts';
import type { LoadedCompose } from '../load/model.ts';

const openOfService =
  'image|platform|pull_policy|ports|expose|volumes|tmpfs|user|group_add|working_dir|env_file|restart|init|read_only|' +
  'hostname|container_name|profiles|mem_\\w+|cpus|cpu_\\w+|shm_size|ulimits|stop_\\w+|scale|networks|extra_hosts|depends_on|' +
  'extends|deploy\\.(?:replicas|resources)|healthcheck\\.(?!test)\\w+|build\\.(?:context|dockerfile|target)';
const openOfExtension =
  'x-stellwerk\\.(?:name|cluster|http|redirects|tls|instances|memory|cpu|port|publish|image|databases)';
/** The values of these keys are not sealed, so a release has them anyway. */
const openKey = new RegExp(
  `^(?:name|include|${openOfExtension}|(?:volumes|networks)\\..+\\.(?:name|external)|(?:secrets|configs)\\..+\\.file|` +
    `services\\.[^.]+\\.(?:${openOfService}|${openOfExtension}))(?:$|[.[])`,
);
const sealedKey =
  /^(?:services\..+?\.(?:environment|command|entrypoint|healthcheck\.test)|configs\..+\.content)(?:$|[.[])/;
/** Labels have no effect, and an anchor counts where a service uses it. */
const idleKey = /^(?:x-(?!stellwerk)|services\..+?\.(?:labels|deploy\.labels|logging)(?:$|[.[]))/;
/** The build reads these variables of a service, and the release or its images show the result. */
const readByBuild = ['PORT', 'PATH', 'discovery.type'];

/** Such a value has no secret, although it may come from an env file. */
export const bareReference = /^(?:\w+:\/\/)?\$\{\w+\}\/?$/;

/** The keys in which the variable has an effect that is not sealed. */
export function unsealedUses({ trace }: LoadedCompose, name: string): readonly string[] {
  return [...(trace.uses.get(name) ?? [])].filter((key) => !sealedKey.test(key) && !idleKey.test(key));
}

export function hasOpenUse(loaded: LoadedCompose, name: string): boolean {
  return unsealedUses(loaded, name).some((key) => openKey.test(key));
}

/** Whether a release may have this value in clear text. */
export function isOpen(loaded: LoadedCompose, name: string, value: string): boolean {
  if (value === '' || (appVariableIn(value) !== undefined && bareReference.test(value))) return true;
  if (/^COMPOSE_(?:FILE|PROFILES|PROJECT_NAME|PATH_SEPARATOR)$/.test(name) || hasOpenUse(loaded, name)) return true;
  return Object.keys(loaded.model.services).some((service) =>
    readByBuild.some((each) => loaded.maskedAt(['services', service, 'environment', each])?.includes(`\${${name}}`)),
  );
}
