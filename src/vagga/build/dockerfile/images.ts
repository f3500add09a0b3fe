// Builds the Dockerfiles of a container before its builder starts, because they need their own user namespace.
import { formatSeconds } from '../../../base/durations.ts';
import { buildDockerfile } from '../../dockerfile/build/build.ts';
import type { BuildEvent, BuiltImage } from '../../dockerfile/request.ts';
import { buildSecrets } from '../../dockerfile/secrets.ts';
import type { BuildJob } from '../job.ts';
import type { BuildRequest } from '../request.ts';
import { requestOfStep } from './request.ts';

export async function buildImages(request: BuildRequest): Promise<BuildJob['images']> {
  const { project, container, screen, force, collect } = request;
  const images = new Map<object, BuiltImage>();
  const view = screen.begin(request.name);
  const print = (line: string): void => view.output(Buffer.from(`${line}\n`));
  try {
    for (const [index, { tag, value }] of container.setup.entries()) {
      if (tag !== 'Dockerfile') continue;
      const onEvent = (event: BuildEvent): void => {
        if (event.kind === 'warning') print(`WARNING: ${event.text}`);
        else if (event.kind === 'output') print(`${event.step} | ${event.line}`);
        else if (event.kind === 'done') print(`${event.step} ${event.title}: ${formatSeconds(event.ms)}`);
        else if (event.kind === 'cached') print(`${event.step} ${event.title}: cached`);
        else {
          const title = `!Dockerfile ${event.step} ${event.title}`;
          view.event({ kind: 'step', number: index + 1, of: container.setup.length, title });
        }
      };
      const secrets = buildSecrets(project, value.secrets, process.env);
      images.set(value, await buildDockerfile({ ...requestOfStep(project, value, force), secrets, onEvent }, collect));
    }
    return images;
  } finally {
    view.end();
  }
}
