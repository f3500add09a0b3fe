import * as v from 'valibot';

/** A stored list that leaves out a wrong item, because the other items must still take effect. */
export function validItems<T>(item: v.GenericSchema<unknown, T>): v.GenericSchema<unknown[], T[]> {
  return v.pipe(
    v.array(v.unknown()),
    v.transform((items) =>
      items.map((each) => v.safeParse(item, each)).flatMap((each) => (each.success ? [each.output] : [])),
    ),
  );
}
