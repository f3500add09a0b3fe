import { advice, stellwerk } from '../../../base/advice.ts';
import type { Misfit } from '../../../base/codes.ts';
import { kind } from './declaration.ts';

export const databaseKinds = {
  'database-mismatch': kind<{ readonly database: string; readonly code: Misfit['code']; readonly serves: boolean }>({
    // An error would stop `hosts upgrade` at the first host that finds an old mismatch.
    severity: 'warning',
    except: { applies: ({ serves }) => !serves, severity: 'critical', manual: 'if it gets no connections' },
    page: 'app',
    advice: ({ database, code }) =>
      code === 'other-collation'
        ? advice`Such indexes can miss rows and admit duplicates. To rebuild them: ${stellwerk('db', 'reindex', database)}`
        : advice`Deploy an image that has the extension, or drop the extension in ${stellwerk('db', 'console', database)}`,
    manual: 'the image of PostgreSQL [does not fit its data](databases.md#the-image-must-fit-the-data)',
  }),
};
