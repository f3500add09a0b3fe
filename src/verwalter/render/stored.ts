import * as v from 'valibot';
import { anyObject, text } from '../../base/schema.ts';
import { isTemplatePath, roleNamePattern } from '../scheduler/output.ts';

/** render/roles.json */
export const renderedRolesSchema = v.array(
  v.object({
    role: text(roleNamePattern, 'the name of a role'),
    template: v.pipe(v.string(), v.check(isTemplatePath, 'expected a path below templates/')),
    variables: anyObject,
  }),
  'it is no list of rendered roles',
);
