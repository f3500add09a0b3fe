// Starts a build in the cluster, and follows it.
import { accepted, errorOf } from '../../client/agent.ts';
import { clockOf } from '../../client/clock.ts';
import type { ClusterApi } from '../../client/cluster.ts';
import { AgentUnreachable, errorWith } from '../../client/exits.ts';
import { patiently } from '../deployment/cluster/requests.ts';
import type { ReportSink } from '../deployment/report.ts';
import {
  type BuildName,
  type BuildQuestion,
  type BuildRequest,
  type BuildSummary,
  type BuildView,
  buildPath,
  buildsPath,
} from './api.ts';
import type { BuildInput } from './messages.ts';

type Api = Pick<ClusterApi, 'get' | 'post' | 'clock'>;

/** Replies to a question of the build. `send` may be called several times. */
export type Answerer = (question: BuildQuestion, send: (input: BuildInput) => Promise<void>) => Promise<void>;

const requestMs = 40_000;
/** An agent that restarts is back within this time, and then says how its build has ended. */
const patienceMs = 30_000;
/** How often a step that is under way is shown without a terminal. */
const reminderMs = 10_000;

export async function startBuild(
  cluster: Api & Pick<ClusterApi, 'user'>,
  request: BuildRequest,
): Promise<BuildSummary> {
  const reply = await cluster.post(buildsPath, { ...request, by: cluster.user }, { timeoutMs: requestMs });
  return accepted(reply) as BuildSummary;
}

export async function cancelBuild(cluster: Api, build: BuildName): Promise<BuildSummary> {
  return accepted(await cluster.post(`${buildPath(build)}/cancel`, {}, { timeoutMs: requestMs })) as BuildSummary;
}

/** Writes the whole log to the sink. Returns the exit code of the deployment, or throws its error. */
export async function followBuild(
  cluster: Api,
  build: BuildName,
  sink: ReportSink,
  answer?: Answerer,
): Promise<number> {
  const clock = clockOf(cluster);
  let [from, seen, answered, printedMs] = [0, -1, 0, clock.nowMs()];
  for (;;) {
    const view = await viewOf(cluster, build, `?from=${from}&seen=${seen}${answer ? '&answers' : ''}`);
    [from, seen] = [view.next, view.version];
    for (const { event, lines, isAside } of view.events) sink.write(event, lines, isAside);
    if (view.events.length > 0) printedMs = clock.nowMs();
    if (view.exit !== null && view.isComplete) {
      if (view.error !== null) throw errorWith(view.exit, view.error);
      return view.exit;
    }
    const { question, progress } = view;
    if (answer !== undefined && question !== null && question.number > answered) {
      answered = question.number;
      await reply(cluster, build, () => answer(question, inputSender(cluster, build)));
    } else if (progress !== null && sink.redraw) sink.redraw(progress);
    else if (progress !== null && clock.nowMs() - printedMs >= reminderMs) {
      printedMs = clock.nowMs();
      sink.write({ kind: 'progress', step: 'build', text: progress.trim() }, [progress], false);
    }
  }
}

/** The cluster drops a build whose client falls silent, so this one keeps asking while its person thinks. */
async function reply(cluster: Api, build: BuildName, answer: () => Promise<void>): Promise<void> {
  const query = `?from=${Number.MAX_SAFE_INTEGER}&answers&brief`;
  const timer = setInterval(() => void cluster.get(buildPath(build) + query).catch(() => {}), reminderMs);
  try {
    await answer();
  } catch (error) {
    if (error instanceof BuildEnded) return;
    await cancelBuild(cluster, build).catch(() => {});
    throw error;
  } finally {
    clearInterval(timer);
  }
}

async function viewOf(cluster: Api, build: BuildName, query: string): Promise<BuildView> {
  const { host, id } = build;
  const get = () => cluster.get(buildPath(build) + query, requestMs);
  const reply = await patiently(clockOf(cluster), get, patienceMs).catch((error: Error) => {
    if (!(error instanceof AgentUnreachable)) throw error;
    throw new AgentUnreachable(
      `the connection to build ${id} on ${host} is lost: ${error.message}\n` +
        `If that host is down, the build has failed; deploy again. Otherwise it continues:  stellwerk builds logs ${id}\n` +
        'To see whether the cluster has accepted its release:  stellwerk status',
    );
  });
  return accepted(reply) as BuildView;
}

/** Its log has the reason. */
class BuildEnded extends Error {}

function inputSender(cluster: Api, build: BuildName): (input: BuildInput) => Promise<void> {
  return async (input) => {
    const reply = await cluster.post(`${buildPath(build)}/input`, input, { timeoutMs: requestMs });
    if (reply.status === 409) throw new BuildEnded();
    if (reply.status !== 200) throw new Error(`the builder on ${build.host} has not got its input: ${errorOf(reply)}`);
  };
}
