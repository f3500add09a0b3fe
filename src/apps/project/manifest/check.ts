// The key `check`.
import { matching } from '../../../config/schema.ts';
import { key } from './declaration.ts';

export const checkKey = key({
  type: matching(/^(?:tcp|none|\/[!-~]*)$/, 'a path such as /health, tcp or none'),
  default: null,
  defaultText: '`/` with `http`, else `tcp` if the program listens',
  description: 'The readiness check: `tcp`, `none`, or a path that must answer with a status below 500.',
  example: '/health',
});
