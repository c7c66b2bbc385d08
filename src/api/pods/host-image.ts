/**
 * The image whose root is the node's own file system. Only this exact name has that meaning: `host:latest` and
 * `docker.io/library/host` are ordinary images.
 */
export const hostImage = 'host';
