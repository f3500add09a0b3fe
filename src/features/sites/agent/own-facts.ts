import type { Problem } from '../../../agent/problems/model/problem.ts';
import { siteApps } from '../../../apps/model/site-releases.ts';
import { appsStateOf } from '../../../apps/model/state.ts';
import type { Remote } from '../../../cantal/remote/remote.ts';
import type { Cluster } from '../../../cluster/shell.ts';
import { maxErrorLength, readApps, readDns, type SiteDns, type SiteFigures } from '../../../datacenters/report.ts';
import type { OwnFacts } from '../../../datacenters/state.ts';
import { verdictsOf } from '../../../datacenters/verdicts.ts';
import { instancesByRole } from '../../../verwalter/decide/guard.ts';
import type { Verwalter } from '../../../verwalter/verwalter.ts';
import { usageOf, usageRules } from './usage.ts';

const queryMs = 2_000;

/** Collects what the node that keeps the links knows about its own site. */
export class OwnSite {
  /** Null until verwalter has started. */
  verwalter: Pick<Verwalter, 'schedule' | 'status' | 'hurry'> | null = null;
  /** The problems of all hosts, most serious first. Null until the alerts have started. */
  problems: (() => Promise<readonly Pick<Problem, 'severity' | 'host' | 'message'>[]>) | null = null;
  /** Null until the apps have started. */
  dns: (() => SiteDns) | null = null;
  #errors: readonly string[] = [];
  readonly #cluster: Cluster;
  #usage: Pick<SiteFigures, 'cpu' | 'memory'> = { cpu: null, memory: null };
  /** Counting is slow for a large schedule. */
  #counted: { readonly hash: string | undefined; readonly figures: Pick<SiteFigures, 'roles' | 'apps'> } = {
    hash: undefined,
    figures: { roles: {} },
  };

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  async measure(remote: Pick<Remote, 'queryByHost'>): Promise<void> {
    const [{ byHost }, problems = []] = await Promise.all([remote.queryByHost(usageRules, queryMs), this.problems?.()]);
    this.#usage = usageOf(byHost);
    this.#errors = problems
      .filter(({ severity }) => severity !== 'warning')
      .map(({ host, message }) => `${host === null ? '' : `${host}: `}${message}`.slice(0, maxErrorLength));
  }

  lost(): readonly string[] {
    return verdictsOf(this.verwalter?.schedule()?.data).lost;
  }

  facts(forgotten: readonly string[]): OwnFacts {
    const schedule = this.verwalter?.schedule();
    if (schedule?.hash !== this.#counted.hash) {
      const roles = [...instancesByRole(schedule?.data ?? {})].map(([role, instances]) => [role, { instances }]);
      const apps = readApps(siteApps(appsStateOf(schedule?.data)));
      this.#counted = { hash: schedule?.hash, figures: { ...apps, roles: Object.fromEntries(roles) } };
    }
    const members = this.#cluster.members();
    const living = members.filter(({ liveness }) => liveness !== 'dead');
    const leads = this.#cluster.leadership().role === 'leader';
    const { errors = {}, failedRoles = [] } = this.verwalter?.status() ?? {};
    // Gossip knows of these sooner.
    const gossiped = living.reduce(
      (sum, member) => sum + member.errors,
      Object.keys(errors).length + failedRoles.length,
    );
    const [first] = this.#errors;
    return {
      leads,
      members: new Set(members.map(({ id }) => id)),
      figures: {
        leader: leads ? this.#cluster.self.hostname : '',
        nodes: { known: members.length + 1, alive: living.length + 1 },
        ...this.#usage,
        errors: this.#errors.length || gossiped,
        ...(first !== undefined && { first_error: first }),
        ...readDns(this.dns?.()),
        ...this.#counted.figures,
      },
      expected: verdictsOf(schedule?.data).expected,
      forgotten,
    };
  }
}
