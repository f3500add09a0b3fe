// JSON Schemas that the type checker ties to a type: a missing, surplus or differently typed field does not compile.
import { Ajv } from 'ajv';

export interface Strict<T> {
  readonly json: object;
  /** Never set. It makes the type invariant, so a schema can be neither wider nor narrower than T. */
  readonly type?: (value: T) => T;
}

interface Optional<T> {
  readonly optional: Strict<T>;
}

export type Fields<T> = {
  readonly [Name in keyof T]-?: object extends Pick<T, Name> ? Optional<Exclude<T[Name], undefined>> : Strict<T[Name]>;
};

export const text: Strict<string> = { json: { type: 'string' } };
export const number: Strict<number> = { json: { type: 'number' } };
export const boolean: Strict<boolean> = { json: { type: 'boolean' } };

export function oneOf<const Values extends readonly (string | number | boolean)[]>(
  ...values: Values
): Strict<Values[number]> {
  return { json: { enum: values } };
}

export function either<A, B>(a: Strict<A>, b: Strict<B>): Strict<A | B> {
  return { json: { anyOf: [a.json, b.json] } };
}

export function optional<T>(schema: Strict<T>): Optional<T> {
  return { optional: schema };
}

export function list<T>(item: Strict<T>): Strict<readonly T[]> {
  return { json: { type: 'array', items: item.json } };
}

export function table<T>(value: Strict<T>): Strict<Readonly<Record<string, T>>> {
  return { json: { type: 'object', additionalProperties: value.json } };
}

/** Refuses unknown fields. */
export function record<T>(fields: NoInfer<Fields<T>>): Strict<T> {
  const entries = Object.entries(fields as Record<string, Strict<unknown> | Optional<unknown>>);
  const properties = entries.map(([name, field]) => [name, ('optional' in field ? field.optional : field).json]);
  const required = entries.flatMap(([name, field]) => ('optional' in field ? [] : name));
  return {
    json: { type: 'object', properties: Object.fromEntries(properties), required, additionalProperties: false },
  };
}

/** Returns a function that throws an error with all mismatches of a value. */
export function validator<T>(what: string, { json }: Strict<T>): (value: unknown) => void {
  // Ajv's check of the schema itself would take longer than all validations of a test file.
  const isValid = new Ajv({ allErrors: true, verbose: true, validateSchema: false, meta: false }).compile(json);
  return (value) => {
    if (isValid(value)) return;
    const lines = (isValid.errors ?? []).map(({ instancePath, message, params, data }) =>
      'additionalProperty' in params
        ? `${instancePath}/${params.additionalProperty} is unknown`
        : `${instancePath} ${message}: ${JSON.stringify(data)}`,
    );
    throw new Error(`the value does not match ${what}:\n${lines.join('\n')}`);
  };
}
