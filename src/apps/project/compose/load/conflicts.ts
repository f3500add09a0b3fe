// The checks of Compose that involve more than one value.
import type { Report } from './report.ts';
import { at, entriesOf, isLost, itemsOf, type Mapping, shown, stringOf, type Tree, valueAt } from './tree.ts';

/** Keys of a service that must agree with their counterpart below `deploy.resources`. */
const counterparts = {
  cpus: ['limits', 'cpus'],
  mem_limit: ['limits', 'memory'],
  pids_limit: ['limits', 'pids'],
  mem_reservation: ['reservations', 'memory'],
} as const;

export function checkServices(project: Mapping, report: Report): void {
  const containers = new Map<string, string>();
  for (const [name, service] of entriesOf(at(project, 'services'))) {
    if (
      !['image', 'build', 'provider'].some(
        (key) => at(service, key) || isLost(service, key) || isLost(project, 'services'),
      )
    ) {
      report.problem(service, 'the service has no image; add the key image or build');
    }
    exclusive(service, ['network_mode', 'networks'], report);
    checkBuild(service, report);
    checkAmounts(service, report);
    checkMounts(service, report);
    const test = at(service, 'healthcheck', 'test', 0);
    if (test !== undefined && !['CMD', 'CMD-SHELL', 'NONE'].includes(stringOf(test))) {
      report.problem(test, 'expected CMD, CMD-SHELL or NONE as the first item');
    }
    for (const rule of itemsOf(at(service, 'develop', 'watch'))) {
      if (stringOf(at(rule, 'action')).startsWith('sync') && at(rule, 'target') === undefined) {
        report.problem(rule, 'the key target is missing; add it');
      }
    }
    const container = at(service, 'container_name');
    if (container === undefined) continue;
    const other = containers.get(stringOf(container));
    if (other !== undefined) report.problem(container, `the service ${other} has the same container name; change one`);
    containers.set(stringOf(container), name);
  }
}

function exclusive(node: Tree | undefined, keys: readonly string[], report: Report): void {
  const [first, second] = keys.filter((key) => at(node, key) !== undefined);
  if (second !== undefined) report.problem(at(node, second)!, `${first} and ${second} exclude each other; remove one`);
}

function checkBuild(service: Tree, report: Report): void {
  exclusive(at(service, 'build'), ['dockerfile', 'dockerfile_inline'], report);
  const [platform, platforms] = [at(service, 'platform'), itemsOf(at(service, 'build', 'platforms')).map(stringOf)];
  if (platform !== undefined && platforms.length > 0 && !platforms.includes(stringOf(platform))) {
    report.problem(platform, `${shown(platform)} is not in build.platforms; add it there`);
  }
}

function checkAmounts(service: Tree, report: Report): void {
  const resources = at(service, 'deploy', 'resources');
  for (const [key, [group, name]] of Object.entries(counterparts)) {
    const own = at(service, key);
    if (own === undefined || at(resources, group) === undefined || valueAt(own) === valueAt(resources, group, name))
      continue;
    report.problem(own, `differs from deploy.resources.${group}.${name}; set the value only there`);
  }
  for (const request of [...itemsOf(at(service, 'gpus')), ...itemsOf(at(resources, 'reservations', 'devices'))]) {
    exclusive(request, ['count', 'device_ids'], report);
  }
  const replicas = at(service, 'deploy', 'replicas');
  const scale = at(service, 'scale') ?? replicas;
  if (scale === undefined) return;
  if (replicas !== undefined && valueAt(replicas) !== valueAt(scale)) {
    report.problem(scale, 'differs from deploy.replicas; remove one');
  }
  if (Number(valueAt(scale)) > 1 && at(service, 'container_name') !== undefined) {
    report.problem(scale, 'several containers cannot have one name; remove container_name');
  }
}

function checkMounts(service: Tree, report: Report): void {
  const mounts = [
    ...itemsOf(at(service, 'tmpfs')).map((item) => [stringOf(item).split(':', 1)[0]!, item] as const),
    ...itemsOf(at(service, 'volumes')).map((item) => [stringOf(at(item, 'target')), item] as const),
  ];
  const seen = new Map<string, Tree>();
  for (const [target, mount] of mounts) {
    const other = seen.get(target);
    if (other !== undefined) report.problem(mount, `${other.origin.key} has the same target; remove one`);
    seen.set(target, mount);
  }
}

export function checkResources(project: Mapping, report: Report): void {
  for (const volume of entriesOf(at(project, 'volumes')).values()) {
    if (valueAt(volume, 'external') !== true) continue;
    for (const key of ['driver', 'driver_opts', 'labels']) exclusive(volume, ['external', key], report);
  }
  const sources = { secrets: ['file', 'environment'], configs: ['file', 'environment', 'content'] };
  for (const [section, keys] of Object.entries(sources)) {
    for (const node of entriesOf(at(project, section)).values()) {
      exclusive(node, keys, report);

      if ([...keys, 'external'].some((key) => at(node, key) !== undefined || isLost(node, key))) continue;
      report.problem(node, `no source; add one of the keys ${keys.join(', ')}`);
    }
  }
}
