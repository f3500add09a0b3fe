// Checks the names that services refer to. A reference that leads nowhere is removed, so the model is always consistent.
import { suggestion } from '../../../../config/suggest.ts';
import { linkedService, sharedServices } from './defaults.ts';
import type { Report } from './report.ts';
import { masked } from './text.ts';
import {
  at,
  change,
  entriesOf,
  filterEntries,
  isLost,
  type Mapping,
  mapEntries,
  mapItems,
  scalar,
  shown,
  stringOf,
  type Tree,
  textOf,
  valueAt,
} from './tree.ts';

export interface Absent {
  readonly removed: readonly string[];
  /** The profiles of each inactive service. */
  readonly inactive: ReadonlyMap<string, readonly Tree[]>;
}

/** Also removes the networks, volumes, secrets, configs and models that no service uses. */
export function resolveReferences(project: Mapping, absent: Absent, report: Report): Mapping {
  const used = new Set<string>();

  function exists(section: string, name: Tree): boolean {
    const [defined, key] = [at(project, section), stringOf(name)];
    used.add(`${section}.${key}`);
    if (entriesOf(defined).has(key)) return true;
    if (isLost(project, section) || isLost(defined, key)) return false;
    const hint = textOf(name).marks.length > 0 ? '' : suggestion(key, [...entriesOf(defined).keys()]);
    // A name that resembles a declared one is probably mistyped, and would hide that volume's data.
    if (section === 'volumes' && hint === '' && report.isLenient) return true;
    const path = section === 'volumes' ? ', or start a path with ./' : '';
    const fix = hint || `; add it to the top-level key ${section}${path}`;
    report.problem(name, `the ${section.slice(0, -1)} ${shown(name)} is not defined${fix}`);
    return false;
  }

  function isDependency(dependency: Tree, name: Tree): boolean {
    if (absent.removed.includes(stringOf(name))) return false;
    const profiles = absent.inactive.get(stringOf(name));
    if (profiles === undefined) return exists('services', name);
    if (valueAt(dependency, 'required') === false) return true;
    report.problem(name, `the service ${shown(name)} is not active; add --profile ${masked(textOf(profiles[0]))}`);
    return false;
  }

  function keep(node: Mapping, key: string, test: (value: Tree, name: Tree) => boolean): Mapping {
    const all = at(node, key);
    if (all === undefined || all.kind === 'scalar') return node;
    const kept =
      all.kind === 'list'
        ? mapItems(all, (item) => (test(item, at(item, 'source') ?? item) ? item : undefined))
        : filterEntries(all, (value, name) =>
            test(value, stringOf(value.name) === name ? value.name! : scalar(value, name)),
          );
    return change(node, {
      [key]: (kept.kind === 'list' ? kept.items.length : kept.entries.size) > 0 ? kept : undefined,
    });
  }

  function resolveService(given: Mapping): Mapping {
    for (const name of sharedServices(given).filter((each) => absent.removed.includes(stringOf(each)))) {
      report.problem(
        name,
        `needs the service ${shown(name)}, which --without removes; remove this line, or both services`,
      );
    }
    let service = keep(given, 'depends_on', isDependency);
    service = keep(service, 'links', (link) => at(service, 'depends_on', stringOf(linkedService(link))) !== undefined);
    for (const section of ['networks', 'secrets', 'configs', 'models']) {
      service = keep(service, section, (_, name) => exists(section, name));
    }
    const isNamed = (mount: Tree): boolean => valueAt(mount, 'type') === 'volume' && at(mount, 'source') !== undefined;
    service = keep(service, 'volumes', (mount, name) => !isNamed(mount) || exists('volumes', name));
    const build = at(service, 'build');
    if (build?.kind !== 'mapping') return service;
    for (const context of entriesOf(at(build, 'additional_contexts')).values()) {
      const [, name] = /^service:(.*)/.exec(stringOf(context)) ?? [];
      if (name === undefined || at(project, 'services', name, 'build') !== undefined) continue;
      report.problem(context, `expected an active service with the key build, not ${shown(context)}`);
    }
    return change(service, { build: keep(build, 'secrets', (_, name) => exists('secrets', name)) });
  }

  const services = mapEntries(at(project, 'services') as Mapping, (service) => resolveService(service as Mapping));
  let result = change(project, { services: withoutCycles(services, report) });
  for (const section of ['networks', 'volumes', 'secrets', 'configs', 'models']) {
    result = keep(result, section, (_, name) => used.has(`${section}.${stringOf(name)}`));
  }
  return result;
}

/** Reports and removes each dependency that closes a cycle. */
function withoutCycles(services: Mapping, report: Report): Mapping {
  const done = new Map<string, Tree>();
  function visit(name: string, path: readonly string[]): void {
    const service = at(services, name);
    if (service?.kind !== 'mapping' || done.has(name)) return;
    const dependencies = at(service, 'depends_on');
    const chain = [...path, name];
    const isAcyclic = (dependency: Tree, other: string): boolean => {
      if (!chain.includes(other)) visit(other, chain);
      else {
        const cycle = [...chain.slice(chain.indexOf(other)), other].join(' -> ');
        report.problem(dependency, `services depend on each other in a cycle: ${cycle}; remove one dependency`);
      }
      return !chain.includes(other);
    };
    const kept = dependencies?.kind === 'mapping' ? filterEntries(dependencies, isAcyclic) : undefined;
    done.set(name, change(service, { depends_on: kept }));
  }
  for (const name of services.entries.keys()) visit(name, []);
  return mapEntries(services, (_, name) => done.get(name));
}
