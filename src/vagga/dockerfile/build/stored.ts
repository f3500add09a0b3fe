import * as v from 'valibot';
import { isObject } from '../../../base/json.ts';
import { schemaOf } from '../../../base/schema.ts';
import type { Image, ImageConfig } from '../../../oci/layout.ts';

/** The image for which a tag stood in the last build. */
export const baseImageSchema = schemaOf<Image>()(
  v.object({
    id: v.string(),
    digest: v.string(),
    platform: v.nullable(v.object({ architecture: v.string(), variant: v.nullable(v.string()) })),
    // It must keep all that the registry has sent, such as labels and the triggers of ONBUILD.
    config: v.custom<ImageConfig>(isObject),
    layers: v.array(
      v.object({ name: v.string(), digest: v.nullable(v.string()), size: v.nullable(v.number()), diffId: v.string() }),
    ),
  }),
);
