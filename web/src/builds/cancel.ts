import { type BuildSummary, buildStateOf } from '../../../src/features/builder/api.ts';
import { type Action, commandLine } from '../actions/action.ts';
import { post } from '../actions/requests.ts';

export function cancelBuild(build: BuildSummary): Action {
  const { host, id, app } = build;
  return {
    title: `Cancel build ${id}`,
    command: commandLine('builds', 'cancel', id),
    question: () => ({
      verb: 'Cancel build',
      effects: [`The build of ${app} ends.`, 'If the cluster has already accepted its release, that update continues.'],
    }),
    async run(progress) {
      progress.step('Ending the build');
      const ended = await post('POST /v1/builds/:host/:id/cancel', { params: { host, id } });
      if (ended.cause !== 'cancelled')
        return { outcome: 'open', text: `The build had already ended. Its result: ${buildStateOf(ended)}.` };
      const { release } = ended;
      const notes = release === null ? [] : [`If the cluster has accepted r${release}, it completes the update.`];
      return { outcome: 'done', text: 'The build is cancelled.', notes };
    },
  };
}
