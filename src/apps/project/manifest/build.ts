// The key `build`.

import { mapping, optional, record } from '../../../config/record.ts';
import { checked, nullable, path, text, type ValueOf } from '../../../config/schema.ts';
import { shorthand } from '../../../config/tagged.ts';
import { type SecretSource, secretSchema } from '../../../vagga/dockerfile/secrets.ts';
import { key } from './declaration.ts';
import { withoutNulls } from './values.ts';

const fields = record('a build', {
  context: optional(nullable(path), null),
  file: optional(nullable(path), null),
  text: optional(nullable(text), null),
  target: optional(nullable(text), null),
  args: optional(mapping(text, text), new Map<string, string>()),
  secrets: optional(mapping(text, secretSchema), new Map<string, SecretSource>()),
});

export type Build = ValueOf<typeof fields>;

export const usualBuild: Build = {
  context: null,
  file: null,
  text: null,
  target: null,
  args: new Map(),
  secrets: new Map(),
};

export const buildKey = key({
  type: shorthand(
    checked(path, (context): { value: Build } => ({ value: { ...usualBuild, context } })),
    fields,
  ),
  default: null,
  inheritedBy: 'all',
  description:
    'Builds a [Dockerfile](#dockerfiles): the folder of its context, or the keys `context`, `file`, `text`, `target`, `args` and `secrets`.',
  example: '{file: deploy/Dockerfile, target: server}',
  show: ({ args, secrets, ...rest }) => ({
    ...withoutNulls({ ...rest, context: rest.context ?? '.' }),
    ...(args.size > 0 && { args: Object.fromEntries(args) }),
    ...(secrets.size > 0 && {
      secrets: Object.fromEntries([...secrets].map(([id, each]) => [id, withoutNulls(each)])),
    }),
  }),
});
