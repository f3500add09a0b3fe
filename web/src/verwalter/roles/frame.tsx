import '../../cantal/cantal.css';
import './roles.css';
import type { ComponentChildren } from 'preact';
import { useEffect } from 'preact/hooks';
import { usePoll } from '../../cantal/poll.ts';
import type { Overview } from '../../client/api.ts';
import { ConnectionState } from '../../client/connection-state.tsx';
import { type Live, nowOf } from '../../client/live.ts';
import { formatCount, shortHash } from '../../common/format.ts';
import { Mark, type Tone } from '../../common/mark.tsx';
import { sameOn } from '../../navigation/host-href.ts';
import { Link } from '../../navigation/link.tsx';
import { shownHost } from '../../navigation/shown-host.ts';
import { setExpert, useExpert } from './expert.ts';
import { logsHref } from './links.ts';
import { type Situation, situationOf } from './node-state.ts';
import { ActingContext, PressButton, PressedList } from './press-button.tsx';
import { roleNames } from './role-facts.ts';
import { SchedulerLog } from './scheduler-log.tsx';

interface Props {
  readonly title: string;
  /** Shown next to the title; default: the cluster. */
  readonly of?: ComponentChildren;
  readonly live: Live;
  /** Warnings about unrecognised schedule data. */
  readonly odd?: readonly string[];
  readonly children: (overview: Overview, now: number) => ComponentChildren;
}

const statusEveryMs = 5_000;

/** The common frame of role pages: the leader, this node's schedule status, and failures. */
export function Frame({ title, of, live, odd, children }: Props) {
  const { value: status } = usePoll('GET /v1/status', statusEveryMs);
  const { overview } = live;
  const isLive = live.connection.kind === 'live';
  const situation = overview === null ? null : situationOf(overview, status);
  useEffect(() => {
    document.title = `${title} · Stellwerk`;
  }, [title, overview === null]);
  return (
    <ActingContext.Provider value={{ leader: overview?.leaderId ?? null }}>
      <header class="top">
        <div class="brand">
          <h1>{title}</h1>
          <p class="muted">
            {of ?? (overview && `${overview.clusterName}, seen from ${situation?.self?.hostname ?? ''}`)}
          </p>
        </div>
        <ConnectionState live={live} />
        {overview && situation && <Facts overview={overview} situation={situation} />}
      </header>
      {overview === null || situation === null ? (
        <main class="empty">
          <p>Waiting for the first overview from this host’s agent…</p>
        </main>
      ) : (
        <main class={isLive ? undefined : 'stale'}>
          <Notices situation={situation} />
          {children(overview, nowOf(live))}
          <Odd sentences={odd ?? []} />
        </main>
      )}
      <PressedList />
    </ActingContext.Provider>
  );
}

const statusTones: Readonly<Record<string, Tone>> = { ok: 'good', fetching: 'warn', waiting: 'warn', unstable: 'bad' };

function Facts({ overview, situation }: { overview: Overview; situation: Situation }) {
  const expert = useExpert();
  const { leader, leads, scheduleStatus, fetchState, errorBadge, errors } = situation;
  const roles = roleNames(overview.schedule?.data).length;
  return (
    <div class="scheduling">
      <p>
        <Link href="/roles">{roles === 1 ? '1 role' : `${formatCount(roles)} roles`}</Link> on{' '}
        <Link href="/servers">
          {overview.nodes.length === 1 ? '1 host' : `${formatCount(overview.nodes.length)} hosts`}
        </Link>
        <span class="muted"> · {overview.version}</span>
      </p>
      <p>
        {leader === null ? (
          <b class="warned">no leader</b>
        ) : leads ? (
          <>
            <b>{leader.hostname}</b> leads
          </>
        ) : (
          <>
            <a href={sameOn(leader)} title="The same page there">
              {leader.hostname}
            </a>{' '}
            leads
          </>
        )}
        {scheduleStatus !== null && (
          <span title={`here: ${fetchState ?? 'unknown'}`}>
            {' · '}
            <Mark tone={statusTones[scheduleStatus] ?? 'idle'} />
            {fetchState}: schedule {scheduleStatus}
          </span>
        )}
      </p>
      {errorBadge !== null && (
        <span class="badge bad" title={errors.join('\n')}>
          {errorBadge}
        </span>
      )}
      {leads && <SchedulerLog />}
      <label class="expert">
        <input type="checkbox" checked={expert} onChange={(event) => setExpert(event.currentTarget.checked)} /> expert
      </label>
    </div>
  );
}

/** Warnings that need the user's attention. */
function Notices({ situation }: { situation: Situation }) {
  const { forcedLeader, held, self, failing, errors } = situation;
  return (
    <>
      {forcedLeader && (
        <p class="notice bad" role="alert">
          <b>This host leads by force</b> (--debug-force-leader): nobody elected it. Never use this in a real cluster.
        </p>
      )}
      {held !== null && <Guard held={held} />}
      {errors.length + failing.length > 0 && (
        <div class="failures">
          {errors.length > 0 && (
            <p class="notice bad">
              <Mark tone="bad" />
              <b>Failing on {self?.hostname}: </b>
              {self?.failedRoles.map((role) => (
                <span key={role}>
                  <Link href={logsHref(role)}>{role}</Link>{' '}
                </span>
              ))}
              {self?.errors.join('; ')}
            </p>
          )}
          {failing.length > 0 && (
            <p class="notice warn">
              <Mark tone="warn" />
              <b>Failing hosts: </b>
              {failing.map(({ node, words }, index) => (
                <span key={node.id}>
                  {index > 0 && ', '}
                  <a href={sameOn(node)} title={[...node.failedRoles, ...node.errors].join('\n')}>
                    {node.hostname}
                  </a>{' '}
                  <span class="muted">({words})</span>
                </span>
              ))}
            </p>
          )}
        </div>
      )}
    </>
  );
}

function Guard({ held }: { held: NonNullable<Situation['held']> }) {
  const stops = held.before - held.after;
  const apps = held.apps?.join(', ');
  const decide = (decision: 'apply' | 'discard', title: string) =>
    ({
      endpoint: 'POST /v1/guard',
      body: { decision, hash: held.hash },
      title,
      key: `guard ${decision} ${held.hash}`,
    }) as const;
  return (
    <section class="notice warn guard" role="alert" aria-label="A schedule is held back">
      <p>
        <Mark tone="warn" />
        <b>
          {apps === undefined
            ? `A new schedule would stop ${formatCount(stops)} of ${formatCount(held.before)} instances at once.`
            : `A new schedule would drop these apps: ${apps}.`}
        </b>{' '}
        {apps === undefined ? 'Neither an action nor new metadata says why' : 'Nobody removed them'}, so{' '}
        <code title={held.hash}>{shortHash(held.hash)}</code> is held back and the one before it stays.
      </p>
      <div class="presses">
        <PressButton
          title="Apply anyway"
          kind="danger"
          confirm={apps === undefined ? `Stop ${stops} of ${held.before} instances?` : `Stop ${apps}?`}
          request={decide('apply', 'Apply the held schedule')}
        />
        {apps === undefined && <PressButton title="Discard" request={decide('discard', 'Discard the held schedule')} />}
      </div>
    </section>
  );
}

/** User code produces the schedule, so it may contain data that this page does not understand. */
function Odd({ sentences }: { sentences: readonly string[] }) {
  const all = [...new Set(sentences)];
  if (all.length === 0) return null;
  return (
    <section aria-labelledby="odd-title">
      <h2 id="odd-title">Not understood in the schedule</h2>
      <ul class="odd">
        {all.map((sentence) => (
          <li key={sentence}>
            <Mark tone="warn" />
            {sentence}
          </li>
        ))}
      </ul>
    </section>
  );
}

/** Forces a render on the node that serves this page or, in expert mode, on all nodes. */
export function ForceRender({ hostname }: { hostname: string }) {
  const expert = useExpert();
  return (
    <>
      {shownHost() === null && (
        <PressButton
          title="Force re-render all"
          description={`All roles of ${hostname} are rendered again, changed or not`}
          needsLeader={false}
          request={{
            endpoint: 'POST /v1/force_render_all',
            title: `Force re-render all on ${hostname}`,
            key: 'force',
          }}
        />
      )}
      {expert && (
        <PressButton
          title="… on all hosts"
          description="All roles of all hosts are rendered again, changed or not"
          confirm="Render all roles of all hosts again, and run their commands?"
          needsLeader={false}
          request={{
            endpoint: 'POST /v1/force_render_all',
            query: { nodes: 'all' },
            title: 'Force re-render all on all hosts',
            key: 'force everywhere',
          }}
        />
      )}
    </>
  );
}
