/** A mistake in stellwerk.yaml or in the files that it refers to. Commands exit with 2. */
export class ManifestError extends Error {}
