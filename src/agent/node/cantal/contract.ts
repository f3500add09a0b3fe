import { typed } from '../../../http/declare.ts';
import type { Contract } from '../../../http/endpoint.ts';

/** Of an agent that only monitors. verwalter replaces this route, so only its contract adds the name to `Endpoints`. */
export const monitorContract = {
  'GET /ready': {
    access: 'read',
    shows: { confined: 'whole' },
    summary: 'Answers with 200 from the first scan on while scans run, and with 503 otherwise',
    answer: typed<{ readonly ok: boolean }>(),
  },
} as const satisfies Contract;
