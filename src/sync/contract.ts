import * as v from 'valibot';
import { typed } from '../http/declare.ts';
import type { Contract } from '../http/endpoint.ts';
import type { ClusterImage, SyncView, Transfers } from './api.ts';
import { greeting, invitation, submission } from './messages.ts';
import type { PlacerProtocol, Summary } from './protocols.ts';

export interface SyncAnswer extends SyncView {
  /** The living nodes whose images this node knows. */
  readonly nodes: readonly string[];
}

const cleaning = typed<PlacerProtocol['clean'][1]>();

export const syncContract = {
  'GET /v1/sync': {
    access: 'read',
    shows: {},
    summary: 'The shares of this host, their images and free disk space',
    answer: typed<SyncAnswer>(),
  },
  'GET /v1/sync/ready': {
    access: 'read',
    shows: { confined: 'images' },
    summary: 'The placed images of each available host; on the leader, this is input.images of the scheduler',
    answer: typed<Summary['ready']>(),
  },
  'GET /v1/sync/transfers': {
    access: 'read',
    shows: {},
    summary: 'The images that this host is fetching, their sources, and peers that sent wrong data',
    answer: typed<Transfers>(),
  },
  'GET /v1/sync/image/*path': {
    access: 'read',
    shows: {},
    summary: 'The ticket of the image SHARE/NAME, and its state on each host',
    answer: typed<ClusterImage>(),
  },
  'GET /v1/sync/ticket': {
    access: 'open',
    summary: 'The name of the cluster, which a ticket must contain; also starts the placers',
    query: {
      as: v.optional(v.pipe(v.string(), v.description('The person whose key is wanted; only from the host itself'))),
    },
    answer: greeting,
  },
  'POST /v1/sync/ticket': {
    access: 'open',
    summary: 'Starts an upload or removes an image',
    body: submission,
    answer: invitation,
  },
  'GET /v1/sync/clean': {
    access: 'read',
    shows: {},
    summary: 'Why each image of this host is kept or removed',
    answer: cleaning,
  },
  'POST /v1/sync/clean': {
    access: 'admin',
    summary: 'Applies the retention rules of this host now',
    answer: cleaning,
  },
} as const satisfies Contract;

type Own = typeof syncContract;
declare module '../http/endpoint.ts' {
  interface Endpoints extends Own {}
}
