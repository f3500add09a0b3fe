// What we read of the messages of ACME (RFC 8555 and RFC 9773). Authorities omit what does not apply, or send null.
import * as v from 'valibot';

const optionalText = v.nullish(v.string());

export const problemSchema = v.object({ type: v.fallback(optionalText, null), detail: v.fallback(optionalText, null) });

export const directorySchema = v.object({
  newNonce: v.string(),
  newAccount: v.string(),
  newOrder: v.string(),
  renewalInfo: v.nullish(v.string(), null),
  meta: v.nullish(v.object({ externalAccountRequired: v.nullish(v.boolean()) })),
});

const resource = { status: v.string(), error: v.fallback(v.nullish(problemSchema), null) };

export const orderSchema = v.object({
  ...resource,
  authorizations: v.nullish(v.array(v.string()), []),
  finalize: optionalText,
  certificate: optionalText,
});

export const authorizationSchema = v.object({
  ...resource,
  // A type of challenge that we do not use may have no token.
  challenges: v.nullish(v.array(v.object({ ...resource, type: v.string(), url: v.string(), token: optionalText })), []),
});

const time = v.pipe(v.string(), v.transform(Date.parse), v.number());

export const renewalInfoSchema = v.object({ suggestedWindow: v.object({ start: time, end: time }) });

/** A request of lego to the relay. */
export const signedRequestSchema = v.object({ protected: v.string(), payload: v.string(), signature: v.string() });
