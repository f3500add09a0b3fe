import './images.css';
import type { ComponentChildren } from 'preact';
import { type ImageView, isPending, needsAttention, type ShareView, stateText } from '../../../src/sync/api.ts';
import { Frame } from '../cantal/frame.tsx';
import { usePoll } from '../cantal/poll.ts';
import { formatAge, formatBytes } from '../common/format.ts';
import { Mark, type Tone } from '../common/mark.tsx';
import { Link } from '../navigation/link.tsx';
import type { Place } from '../navigation/place.ts';

const everyMs = 2_000;

export function ImagesPage({ place }: { place: Place }) {
  const path = place.params.get('path');
  return path === null ? <Shares /> : <Nodes key={path} path={path} />;
}

function Shares() {
  const { value, problem } = usePoll('GET /v1/sync', everyMs);
  const { transfers = [], offenders = [] } = usePoll('GET /v1/sync/transfers', everyMs).value ?? {};
  return (
    <Frame title="Images" problem={problem ?? value?.problems[0] ?? null}>
      {value?.shares.length === 0 && (
        <p class="muted">
          This host has no share. To distribute images, see <code>stellwerk sync --help</code>.
        </p>
      )}
      {value?.shares.map((share) => (
        <Share key={share.name} {...share} />
      ))}
      {transfers.length + offenders.length > 0 && (
        <section aria-label="Transfers">
          <h2>Transfers to this host</h2>
          <ul class="images">
            {transfers.map(({ path, pieces, missing, sources }) => (
              <li key={path}>
                <b>{path}</b>
                <p>{pieces === 0 ? 'not started' : `${pieces - missing} of ${pieces} pieces`}</p>
                <p class="muted">{sources.map(({ name, bytes }) => `${formatBytes(bytes)} from ${name}`).join(', ')}</p>
              </li>
            ))}
            {offenders.map(({ host, reason }) => (
              <li key={host}>
                <p class="trouble">
                  {host} is not used as a source: {reason}
                </p>
              </li>
            ))}
          </ul>
        </section>
      )}
    </Frame>
  );
}

function Share({ name, directory, freeBytes, problems, images }: ShareView) {
  const shown = images.filter(({ state }) => state !== 'removed');
  return (
    <section class="share" aria-label={`/${name}`}>
      <h2>/{name}</h2>
      {directory !== null && (
        <p class="muted">
          {directory}, {formatBytes(freeBytes)} free{shown.length === 0 && ', no images'}
        </p>
      )}
      {problems.map((problem) => (
        <p key={problem} class="trouble">
          {problem}
        </p>
      ))}
      <ul class="images">
        {shown.map((image) => (
          <Row key={`${image.path} ${image.time}`} image={image}>
            <Link href={`/images?path=${encodeURIComponent(image.path)}`}>{image.path}</Link>
          </Row>
        ))}
      </ul>
    </section>
  );
}

function Nodes({ path }: { path: string }) {
  const { value, problem } = usePoll('GET /v1/sync/image/*path', everyMs, {
    params: { path: path.replace(/^\//, '') },
  });
  return (
    <Frame title="Image" of={path} problem={problem}>
      {value !== null && (
        <section aria-label="Hosts">
          <h2>
            Ready on {value.nodes.filter(({ state }) => state === 'ready').length} of {value.nodes.length} hosts
          </h2>
          <ul class="images">
            {value.nodes.map((node) => (
              <Row key={node.host} image={node}>
                <b>{node.host}</b>
              </Row>
            ))}
          </ul>
        </section>
      )}
    </Frame>
  );
}

function toneOf({ state }: ImageView): Tone {
  if (needsAttention(state)) return isPending(state) ? 'warn' : 'bad';
  return state === 'ready' ? 'good' : 'idle';
}

function Row({ image, children }: { image: ImageView; children: ComponentChildren }) {
  const { id, bytes, signer, since, state, percent, rate } = image;
  return (
    <li>
      <p>
        <Mark tone={toneOf(image)} />
        {children}
      </p>
      <p>
        {stateText(image)}
        {state === 'fetching' && (
          <>
            , {formatBytes(rate)}/s
            <progress max={100} value={percent} aria-label="Progress" />
          </>
        )}{' '}
        <span class="muted">for {formatAge(since, Date.now())}</span>
      </p>
      <p class="muted">
        {id !== '' && `${formatBytes(bytes)}, id ${id.slice(0, 12)}, `}signed by {signer}
      </p>
    </li>
  );
}
