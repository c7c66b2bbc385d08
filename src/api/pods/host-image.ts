/**
 * The image of the node's own programs. Only this exact name has that meaning: `host:latest` and
 * `docker.io/library/host` are ordinary images.
 */
export const hostImage = 'host';
