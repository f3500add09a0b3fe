// The key `build-command`.
import { text } from '../../../config/schema.ts';
import { key } from './declaration.ts';

export const buildCommandKey = key({
  type: text,
  default: null,
  description: 'A command of `vagga.yaml` that [builds each release](vagga-deploy.md). Its output is deployed.',
  example: 'build',
});
