import { clockOf } from '../../../client/clock.ts';
import type { AppView } from '../../model/api.ts';
import { expiryText } from '../../model/stage-view.ts';
import { stageOf } from '../../model/stages.ts';
import { appView, sendAction } from '../cluster/requests.ts';
import type { Session } from '../session.ts';
/** An unchanged release renews the expiry like any other. */
export async function renewExpiry(session: Session, { expiresAt }: AppView): Promise<void> {
  const { app, cluster, options } = session;
  if (expiresAt === undefined && options.expires === undefined) return;
  const wish = options.expires === undefined ? {} : { expiresAfterMs: options.expires };
  const { revision } = await sendAction(cluster, app, { action: 'expire', ...wish });
  const view = await appView(cluster, app, '');
  if (view !== null && view.revision < revision) await appView(cluster, app, view.tag);
}

export async function printExpiry({ app, cluster, report }: Session): Promise<void> {
  if (stageOf(app) === null) return;
  const expiresAt = (await appView(cluster, app, ''))?.expiresAt;
  if (expiresAt === undefined) return;
  const text = `${app} is the stage ${stageOf(app)?.stage}. ${expiryText(expiresAt, clockOf(cluster).wallMs())}`;
  report.print({ kind: 'expiry', app, expiresAt }, [text]);
}
