/** The parts that an environment variable lists, or else the usual ones. Throws if it names an unknown part. */
export function chosenParts(variable: string, names: readonly string[], usual = names): readonly string[] {
  const wanted = process.env[variable]?.split(',') ?? usual;
  if (!wanted.every((name) => names.includes(name))) throw new Error(`${variable}: choose from ${names.join(',')}`);
  return wanted;
}
