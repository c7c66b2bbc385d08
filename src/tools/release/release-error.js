/** A problem that the person who builds the release can correct. */
export class ReleaseError extends Error {}
