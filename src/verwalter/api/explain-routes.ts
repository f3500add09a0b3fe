import type { JsonObject } from '../../base/json.ts';
import { route } from '../../http/implement.ts';
import { json, problem, type Route } from '../../http/route.ts';
import { explainRole, rolesOf } from '../schedule/explain.ts';
import type { Schedule } from '../schedule/schedule.ts';
import { verwalterContract as contract } from './contract.ts';

export interface ExplainRoutesOptions {
  readonly schedule: () => Schedule | null;
  readonly lastInput: () => JsonObject | null;
  readonly hosts: () => readonly string[];
}

export function explainRoutes({ schedule, lastInput, hosts }: ExplainRoutesOptions): Route[] {
  return [
    route(contract, 'GET /v1/explain/:role', ({ params: { role } }) => {
      const known = schedule();
      if (known === null) return problem(404, 'this host knows no schedule yet');
      const explained = explainRole(role, { schedule: known, input: lastInput(), hosts: hosts() });
      if (explained !== null) return json(explained);
      const roles = rolesOf(known.data);
      const others = roles.length === 0 ? 'it has none' : `it has ${listed(roles)}`;
      return problem(404, `the schedule has no role "${role}"; ${others}`);
    }),
  ];
}

const maxListed = 20;

function listed(names: readonly string[]): string {
  return names.length > maxListed
    ? `${names.slice(0, maxListed).join(', ')} and ${names.length - maxListed} more`
    : names.join(', ');
}
