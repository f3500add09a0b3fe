// The operation of `stellwerk db reindex`. A new leader begins it again.

import * as v from 'valibot';
import { Cancelled, type OperationKind } from '../../../agent/operations/kind.ts';
import type { Parsed } from '../../../base/schema.ts';
import { exits } from '../../../client/exits.ts';
import { reindexInput } from '../contract.ts';
import { serverImageOf } from '../engines.ts';
import { scriptExits } from '../scripts.ts';
import { selectIn } from './select.ts';
import { ask, serverOf, ToolFailure } from './server.ts';

export const reindex: OperationKind<Parsed<typeof reindexInput>, true> = {
  name: 'db-reindex',
  input: reindexInput,
  checkpoint: v.literal(true),
  subject: ({ app }) => ({ app }),
  title: ({ app, name }) => `db reindex ${app}/${name}`,
  async run(context, { app, name }) {
    const { cluster, exec, signal } = context;
    const selected = await selectIn(cluster, app, name);
    const { title, engine, process, view } = selected;
    if (engine.family !== 'postgres')
      throw new Error(`${title} has ${engine.title}, whose indexes do not depend on its image`);
    if (view.updates[0]?.outcome === 'running')
      throw new Error(`${app} is being deployed; try again when that has ended`);
    const unfit = view.processes
      .find((each) => each.name === name)
      ?.instances.find(({ cause }) => cause?.code === 'missing-extension');
    if (unfit)
      throw new Error(`${title} ${unfit.detail}. New indexes do not help; deploy an image that has the extension`);
    await context.step('reindex', true);
    context.progress({ text: `Rebuilding the indexes of ${title}` });
    await ask({ ...serverOf(exec, selected), signal }, 'reindex', [serverImageOf(process)]).catch((error: Error) => {
      if (error instanceof ToolFailure && error.code === scriptExits.unable) throw error;
      const duplicates = `If a key is duplicated, remove the surplus rows in "stellwerk db console ${title}". The index may hide them, so begin with:  SET enable_indexscan = off; SET enable_bitmapscan = off;`;
      const lines = signal.aborted ? ['interrupted'] : [error.message, duplicates];
      throw new (signal.aborted ? Cancelled : Error)(
        [...lines, `No row has changed. To complete it:  stellwerk db reindex ${title}`].join('\n'),
      );
    });
    context.print(
      { app, name },
      `The indexes of ${title} have the sort order of its image. Its host notices that within a minute.`,
    );
    return exits.fine;
  },
};
