import './drain.css';
import { writtenText } from '../../../src/apps/storage/model/written-text.ts';
import { workOn } from '../../../src/base/at-once.ts';
import { type Action, commandLine } from '../actions/action.ts';
import { get } from '../actions/requests.ts';
import { namesText } from '../cluster/problem-lines.ts';
import { type DrainOptions, drain, undrain } from './drain.ts';
import { drainEffects } from './drain-text.ts';
import { hostWork } from './host-work.ts';

export function drainAction(host: string): Action {
  const options: DrainOptions = { reason: '', keepVolumes: false, stopRest: false };
  return {
    title: `Drain ${host}`,
    get command() {
      const { reason, keepVolumes, stopRest } = options;
      const why = reason === '' ? [] : ['--reason', reason];
      return commandLine('hosts', 'drain', host, ...why, keepVolumes && '--keep-volumes', stopRest && '--stop-rest');
    },
    async question() {
      const { apps, overview, drained, work } = await hostWork(host);
      const hasOtherHost = overview.nodes.some(
        ({ hostname, liveness }) => hostname !== host && liveness === 'alive' && !Object.hasOwn(drained, hostname),
      );
      const present = apps.filter(({ processes }) =>
        processes.some(({ instances }) => instances.some((each) => each.host === host)),
      );
      const losses = await lossesOn(
        host,
        present.map(({ name }) => name),
      );
      options.discardFiles = losses.length > 0;
      return {
        verb: 'Drain',
        ...drainEffects(host, work, apps, hasOtherHost),
        losses,
        fields: <Fields options={options} />,
      };
    },
    run: (progress) => drain(host, options, progress),
  };
}

export function undrainAction(host: string): Action {
  return {
    title: `Undrain ${host}`,
    command: commandLine('hosts', 'undrain', host),
    run: (progress) => undrain(host, progress),
  };
}

/** Each request makes the hosts search the files of an app. */
const searchesAtOnce = 4;

/** The data that the instances on the host have outside of volumes. */
async function lossesOn(host: string, apps: readonly string[]): Promise<readonly string[]> {
  const [losses, unlisted]: [string[], string[]] = [[], []];
  await workOn(apps, searchesAtOnce, async (app) => {
    const view = await get('GET /v1/apps/:app/written', { params: { app } }).catch(() => null);
    if (view === null || Object.hasOwn(view.silent, host)) unlisted.push(app);
    for (const each of view?.instances ?? []) if (each.host === host) losses.push(`${app}/${writtenText(each)}.`);
  });
  const doubt = `${namesText(unlisted)}: files outside of volumes may be lost. ${host} has not listed them.`;
  return [...losses.sort(), ...(unlisted.length > 0 ? [doubt] : [])];
}

function Fields({ options }: { options: DrainOptions }) {
  const set = (change: Partial<DrainOptions>) => Object.assign(options, change);
  return (
    <div class="drain-fields">
      <label>
        Reason
        <input
          type="text"
          placeholder="Shown to others"
          defaultValue={options.reason}
          onInput={({ currentTarget }) => set({ reason: currentTarget.value })}
        />
      </label>
      <label>
        <input
          type="checkbox"
          defaultChecked={options.keepVolumes}
          onChange={({ currentTarget }) => set({ keepVolumes: currentTarget.checked })}
        />
        Keep volumes and their processes on the host
      </label>
      <label>
        <input
          type="checkbox"
          defaultChecked={options.stopRest}
          onChange={({ currentTarget }) => set({ stopRest: currentTarget.checked })}
        />
        Stop what cannot leave. Those processes are down until you undrain the host, and runs end unfinished.
      </label>
    </div>
  );
}
