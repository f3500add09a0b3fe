// The key `databases`. project/databases.ts turns its entries into processes.
import { mapping } from '../../../config/record.ts';
import { checked, matching, type Schema } from '../../../config/schema.ts';
import { shorthand } from '../../../config/tagged.ts';
import { engines } from '../../../features/databases/engines.ts';
import { type Keys, key, schemaOf, type Values } from './declaration.ts';
import * as values from './values.ts';

const engineNames = engines.map(({ name }) => name);

const ownKeys = {
  engine: key({
    type: matching(
      new RegExp(`^(?:${engineNames.join('|')}):\\d+(?:\\.\\d+)*$`),
      `one of ${engineNames.join(', ')} with a version, such as postgres:17`,
    ),
    default: null,
    description: 'The server and its version, if the name of the image does not tell them.',
    example: 'postgres:17',
  }),
  variable: key({
    type: values.secretName,
    default: null,
    defaultText: '`DATABASE_URL` or `REDIS_URL`',
    description: 'The variable that gives programs the URL of the database.',
    example: 'QUEUE_URL',
  }),
} as const;

/** A server has one instance, and speaks no HTTP. */
const unfit = ['command', 'http', 'protocol', 'other-ports', 'instances', 'once', 'restart', 'port'];

/** The declarations are a parameter, because keys.ts imports this file. */
export function databasesKey<Process extends Keys>(process: Process) {
  type Entry = Partial<Values<Process & typeof ownKeys>>;
  const fitting = Object.entries(process).filter(([name]) => !unfit.includes(name));
  const whole = schemaOf('a database', {
    ...ownKeys,
    ...Object.fromEntries(fitting),
  }) as Schema<unknown> as Schema<Entry>;
  const short = checked(values.image, (image) => ({ value: { image } as unknown as Entry }));
  return key({
    type: mapping(values.processName, shorthand(short, whole)),
    default: null,
    description:
      'The [databases](databases.md) by name: an image, or the keys of a process with `engine` and `variable`.',
    example: '{db: "postgres:17", cache: "valkey:8"}',
  });
}
