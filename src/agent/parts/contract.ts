import type { UiView } from '../../apps/model/published-ui.ts';
import type { Grant } from '../../http/access/rights.ts';
import { typed } from '../../http/declare.ts';
import type { Contract } from '../../http/endpoint.ts';

export const uiContract = {
  'POST /v1/ui': {
    access: 'read',
    shows: { confined: 'whole' },
    summary: 'Notes in the audit log that the sender has started "stellwerk ui"',
    answer: typed<{ readonly name: string; readonly role: Grant['role'] }>(),
  },
  'GET /v1/ui': {
    access: 'read',
    shows: { confined: 'whole' },
    unshared: true,
    summary: 'The published address of the web UI',
    answer: typed<UiView>(),
  },
} as const satisfies Contract;

type Own = typeof uiContract;
declare module '../../http/endpoint.ts' {
  interface Endpoints extends Own {}
}
