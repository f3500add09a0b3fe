// The requests of `stellwerk keys replace` to each host, and the answers.

import * as v from 'valibot';
import { allKeys, keyChangeSchema, keyPhases } from '../../../apps/setup/stored.ts';
import { isObject } from '../../../base/json.ts';
import type { Schema } from '../../../base/schema.ts';
import { table } from '../../../base/schema.ts';
import type { Retirement } from '../../../features/backups/model/api.ts';
import type { KeyCalls } from './api.ts';

const owner = v.string();
const name = v.picklist(allKeys);

export const keyRequests: { readonly [C in keyof KeyCalls]: Schema<KeyCalls[C][0]> } = {
  inspect: v.object({}),
  begin: v.object({ owner, began: v.number(), names: v.array(name) }),
  step: v.object({ owner, name, phase: v.picklist(Object.values(keyPhases).flat()), key: v.optional(v.string()) }),
  finish: v.object({ owner }),
};

const texts = v.array(v.string());

export const keyAnswers: { readonly [C in keyof KeyCalls]: Schema<KeyCalls[C][1]> } = {
  inspect: v.object({
    names: v.array(name),
    obstacles: table(v.string(), v.string()),
    change: v.nullable(keyChangeSchema),
    ownTokens: texts,
  }),
  begin: keyChangeSchema,
  step: v.object({
    conversion: v.exactOptional(v.object({ unreadable: texts, apps: texts })),
    retirement: v.exactOptional(v.custom<Retirement>(isObject)),
    isUnchanged: v.exactOptional(v.boolean()),
    waitsFor: v.exactOptional(v.string()),
  }),
  finish: v.object({}),
};
