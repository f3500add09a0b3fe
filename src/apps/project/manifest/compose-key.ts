// The key `compose`.
import { path, text } from '../../../config/schema.ts';
import { group, key } from './declaration.ts';
import { oneOrMore } from './values.ts';

export const composeKey = group('compose', 'Selects the Compose files, as the options of deploy do.', {
  files: key({
    type: oneOrMore(path),
    default: null,
    defaultText: 'the usual names',
    description: 'The [Compose files](compose.md), as with `-f`.',
    example: '[compose.yaml, compose.prod.yaml]',
  }),
  'env-files': key({
    type: oneOrMore(path),
    default: null,
    defaultText: '`.env`',
    description: 'The files with the values of their variables, as with `--env-file`.',
    example: 'production.env',
  }),
  profiles: key({
    type: oneOrMore(text),
    default: null,
    description: 'The active profiles, as with `--profile`.',
    example: 'search',
  }),
  without: key({
    type: oneOrMore(text),
    default: null,
    description: 'The services to leave out, as with `--without`.',
    example: '[traefik, watchtower]',
  }),
});
