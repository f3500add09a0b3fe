/** The problems as the hosts have reported them. */
export function ungrouped<T extends { readonly kind: string; readonly message: string }>(
  problems: readonly (T & { readonly symptoms?: readonly T[] })[],
): readonly T[] {
  return problems.flatMap((problem) => {
    const { kind, message, symptoms = [] } = problem;
    return symptoms.some((each) => each.kind === kind && each.message === message) ? symptoms : [problem, ...symptoms];
  });
}
