import * as v from 'valibot';
import { maxValueBytes, tooLong } from '../../apps/model/dotenv.ts';
import { appName as app, secretName } from '../../apps/model/name-schemas.ts';
import { maxInstances } from '../../apps/model/release.ts';
import { anyObject, describedAs, type Parsed, text, whole } from '../../base/schema.ts';
import { described, numeral } from '../../http/declare.ts';
import type { Contract } from '../../http/endpoint.ts';

const ofSecret = { app, name: secretName };
const secretText = text(/^[^\0]+$/, 'a text that is not empty and has no NUL');
/** UTF-8 cannot encode a lone surrogate, so the app would get another value. */
const wellFormed = v.check((given: string) => given.isWellFormed(), 'expected a text without a lone surrogate');
const value = describedAs(
  v.pipe(secretText, wellFormed, v.maxBytes(maxValueBytes, tooLong)),
  described(secretText, tooLong),
);
const aboutSettings =
  'The keys of stellwerk.yaml, such as {"port": 8080, "memory": "256Mi"}. They replace all settings of the app, so an app that exists needs them.';
const yes = v.optional(described(v.boolean(), 'Accepts all warnings, also the loss of written files'), false);

const resultSchema = v.object({
  state: v.picklist(['running', 'succeeded', 'failed']),
  text: v.string(),
  code: v.optional(
    described(v.string(), 'Why it has failed, such as `crashed`, `needs-consent`, `superseded` or `partly-done`'),
  ),
  release: v.optional(whole(1)),
  warnings: v.optional(v.array(v.string())),
});

export type Result = Parsed<typeof resultSchema>;

const acceptedSchema = v.object({
  result: described(v.string(), 'The path at which the result appears'),
  warnings: v.array(v.string()),
});

export type Accepted = Parsed<typeof acceptedSchema>;

/** `curl -d` needs no header for the type. */
const change = {
  access: 'act',
  byRole: true,
  forScripts: true,
  anyType: true,
  params: { app },
  answer: acceptedSchema,
} as const;

// The bodies are strict, because a misspelled `to` or `process` would select something else.
export const appApiContract = {
  'POST /v1/apps/:app/deploy': {
    ...change,
    summary: 'Deploys an image of a registry',
    body: v.strictObject({
      image: text(/^[!-~]{1,512}$/, 'an image such as ghcr.io/acme/shop:1.2'),
      settings: v.optional(described(anyObject, aboutSettings)),
      yes,
    }),
  },
  'PUT /v1/apps/:app/secrets/:name': {
    ...change,
    summary: 'Sets a secret, and restarts the processes that get it',
    params: ofSecret,
    body: v.strictObject({ value, yes }),
  },
  'DELETE /v1/apps/:app/secrets/:name': {
    ...change,
    summary: 'Removes a secret, and restarts the processes that have it',
    params: ofSecret,
    body: v.strictObject({ yes }),
  },
  'PUT /v1/apps/:app/processes/:name/scale': {
    ...change,
    summary: 'Sets the number of instances of a process',
    body: v.strictObject({
      instances: v.union(
        [whole(0, maxInstances), described(v.literal('auto'), 'As the settings of the app say')],
        `expected a whole number from 0 to ${maxInstances}, or "auto"`,
      ),
      yes,
    }),
  },
  'POST /v1/apps/:app/restart': {
    ...change,
    summary: 'Restarts the processes of an app',
    body: v.strictObject({ process: v.optional(described(v.string(), 'Default: all but the databases')), yes }),
  },
  'POST /v1/apps/:app/rollback': {
    ...change,
    summary: 'Returns to the code of an earlier release, with the present secrets and data',
    body: v.strictObject({ to: v.optional(described(whole(1), 'Default: the previous release')), yes }),
  },
  'POST /v1/apps/:app/jobs/:name/runs': { ...change, summary: 'Runs a job now', body: v.strictObject({ yes }) },
  'GET /v1/apps/:app/results/:id': {
    access: 'act',
    byRole: true,
    forScripts: true,
    unshared: true,
    summary: 'Whether a change of an app is under way, has succeeded or has failed',
    params: { app },
    query: { wait: v.optional(described(numeral(whole(0, 60)), 'Waits up to this many seconds for the end'), '0') },
    answer: resultSchema,
  },
} as const satisfies Contract;

type Own = typeof appApiContract;
declare module '../../http/endpoint.ts' {
  interface Endpoints extends Own {}
}
