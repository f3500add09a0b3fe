// Checks what a client sends to the builder.
import type { BuildOptions, BuildRequest } from '../../apps/builder/api.ts';
import type { BuildInput } from '../../apps/builder/messages.ts';
import { type Check, checked, fields, list, oneOf, optional, text, whole } from '../../base/checks.ts';
import { errorText } from '../../base/error-text.ts';
import { isObject } from '../../base/json.ts';
import { RequestFailure } from '../../http/route.ts';

const label = '[a-z0-9](?:[a-z0-9-]{0,61}[a-z0-9])?';
const appName = text(new RegExp(`^${label}(?:_${label})?$`));
const choice = optional(oneOf(true, false));

const isFiles = fields({ kind: oneOf('files') });
const isCommit = fields({
  kind: oneOf('commit'),
  commit: text(/^[0-9a-f]{40}(?:[0-9a-f]{24})?$/),
  branch: text(/^\S{1,255}$/),
  folder: optional(text(/^.{0,255}$/)),
});

const optionChecks: Readonly<Record<keyof BuildOptions, Check>> = {
  ...{ plan: choice, yes: choice, strict: choice, json: choice, wait: choice, isInteractive: choice },
  ...{ allowUnrelatedHistories: choice, allowVersionChange: choice, force: choice, pull: choice },
  allowFailedSnapshot: choice,
  takeFrom: optional(list(appName)),
  dataFrom: optional(appName),
  expires: optional((value) => value === 'never' || whole(1)(value)),
};

export function readBuildRequest(body: unknown): BuildRequest {
  try {
    const request = checked<BuildRequest>(isObject(body) ? body : {}, {
      app: appName,
      source: (value) => isFiles(value) || isCommit(value),
      options: optional(isObject),
      host: optional(text(/./)),
      by: optional(text(/^/)),
    });
    return { ...request, options: checked<BuildOptions>({ ...request.options }, optionChecks) };
  } catch (error) {
    throw new RequestFailure(400, errorText(error));
  }
}

export function readBuildInput(body: unknown): BuildInput {
  const { part, answer } = isObject(body) ? body : {};
  if (part === null || typeof part === 'string') return { part };
  if (typeof answer === 'string') return { answer };
  throw new RequestFailure(400, 'expected {"part": BASE64}, {"part": null} or {"answer": TEXT}');
}
