/** Rejects an image with a message for the user. Thrown inside streams and caught at the top of the import. */
export class ImageRefused extends Error {}
