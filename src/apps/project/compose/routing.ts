// Decides which services get requests, by the user's settings or by their ports.
import type { Conversion, Service } from './convert/conversion.ts';
import { isInternal } from './convert/known-images.ts';
import { isOneOff } from './convert/readiness.ts';
import { webCandidates, webPortOf } from './convert/web.ts';
import { extensionKey, type Overlay } from './overlay.ts';

export interface Routing {
  readonly routed: readonly Service[];
  /** The user must choose one of these. */
  readonly choices: readonly Service[];
  /** The keys at the top level are with their process. */
  readonly overlay: Overlay;
}

export const webLine = `${extensionKey}: {http: /}`;

/** `preferred` are processes that the user has chosen, or that get requests now. */
export function routingOf(conversion: Conversion, overlay: Overlay, preferred: readonly string[]): Routing {
  const { services } = conversion;
  const httpOf = ({ process }: Service): number | undefined => overlay.valueOf(process, 'http')?.length;
  const named = services.filter(httpOf);
  const open = services.filter((each) => httpOf(each) === undefined && !isOneOff(each, overlay));
  const candidates = webCandidates(open);
  // A new service must not take the address from the one that has it.
  const serving = open.filter(
    (each) =>
      preferred.includes(each.process) &&
      !isInternal(each.model) &&
      (webPortOf(each.model) || candidates.includes(each)),
  );
  const found = named.length > 0 ? named : serving.length === 1 ? serving : candidates;
  const isOff = overlay.appValue('http')?.length === 0;
  const choices = named.length === 0 && found.length > 1 && !isOff ? found : [];
  const own = services.filter(({ model }) => !isInternal(model));
  const [main] = found.length > 0 ? found : own.length === 1 ? own : services.length === 1 ? services : [];
  const [key, layer] = overlay.topLevelKey() ?? [];
  if (main === undefined && key !== undefined && layer !== undefined && !isOff) {
    const message = 'the project has no web service, to which this key would belong; move it to a service';
    conversion.problems.push({ ...layer.problemAt(key, message), kind: 'invalid' });
  }
  const moved = main === undefined ? overlay : overlay.withWeb(main.process);
  const hasDomain = main !== undefined && moved.valueOf(main.process, 'http')?.length;
  const routed =
    named.length > 0 ? named : isOff || main === undefined || !(found.length > 0 || hasDomain) ? [] : [main];
  return { routed, choices, overlay: moved };
}
