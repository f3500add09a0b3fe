import * as v from 'valibot';
import { isObject } from '../../base/json.ts';
import { orNull } from '../../base/lenient.ts';
import { describedAs, schemaOf, whole } from '../../base/schema.ts';
import type { Contract } from '../../http/endpoint.ts';
import type { HostFacts } from '../model/host-facts.ts';
import { hostNotes } from '../storage/model/host-notes.ts';
import type { PathOffer } from './paths/decide.ts';

/** They are large and frequent, and go to the scheduler as they are. */
const hostFacts = describedAs(v.custom<HostFacts>(isObject, 'expected an object'), v.looseObject({}));

const pathOffer = schemaOf<PathOffer>()(
  v.object({ ports: v.array(whole(1, 65_535)), hasDoor: v.boolean(), cause: v.nullish(v.string(), null) }),
);

export const hostContract = {
  'GET /v1/peer/app-notes': {
    access: 'cluster',
    summary: 'The volumes and refused connections of the apps on this host',
    answer: hostNotes,
  },
  'POST /v1/peer/host': {
    access: 'cluster',
    maxBodyBytes: 1024 * 1024,
    summary: 'Takes the capacity, labels and instances of another host for the scheduler',
    body: v.object({ id: v.string(), epoch: v.number(), facts: hostFacts }),
    answer: v.object({}),
  },
  'POST /v1/peer/paths': {
    access: 'cluster',
    summary: 'The ports at which another host can test its paths to this one',
    body: v.object({ hostname: v.string(), cause: v.nullish(v.string(), null) }),
    /** An answer that is no offer counts as null, because it still shows that the path is open. */
    answer: orNull(pathOffer),
  },
} as const satisfies Contract;

type Own = typeof hostContract;
declare module '../../http/endpoint.ts' {
  interface Endpoints extends Own {}
}
