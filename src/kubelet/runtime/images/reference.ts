/**
 * A parsed image name such as `registry.k8s.io/pause:3.9`. `nginx` expands to
 * `docker.io/library/nginx:latest`.
 */
export interface ImageReference {
  /** The registry's host, with an optional port. */
  readonly registry: string;
  readonly repository: string;
  /** A tag, or a digest `sha256:…`. */
  readonly version: string;
  /** The fully qualified name. */
  readonly name: string;
}

export const dockerHub = 'docker.io';

const part = '[a-z0-9]+(?:(?:[._]|__|-+)[a-z0-9]+)*';
const referencePattern = new RegExp(
  `^((?:${part}/)*${part})(?::([\\w][\\w.-]{0,127}))?(?:@(sha256:[0-9a-f]{64}))?$`,
);

/** Parses an image name. Returns undefined if it is invalid (upstream's InvalidImageName). */
export function parseReference(text: string): ImageReference | undefined {
  const slash = text.indexOf('/');
  const first = slash < 0 ? '' : text.slice(0, slash);
  const hasRegistry = /[.:]/.test(first) || first === 'localhost';
  if (hasRegistry && !isRegistry(first)) return undefined;
  const registry = hasRegistry && first !== 'index.docker.io' ? first : dockerHub;
  const match = referencePattern.exec(hasRegistry ? text.slice(slash + 1) : text);
  if (match === null) return undefined;
  const [, path = '', tag = 'latest', digest] = match;
  const repository = registry === dockerHub && !path.includes('/') ? `library/${path}` : path;
  const version = digest ?? tag;
  return {
    registry,
    repository,
    version,
    name: `${registry}/${repository}${digest === undefined ? ':' : '@'}${version}`,
  };
}

/** Returns what the name `app:1` expands to, for `localhost/app:1`. Other names have no such short form. */
export function shortNameOf(name: string): string | undefined {
  const short = name.startsWith('localhost/') ? parseReference(name.slice('localhost/'.length)) : undefined;
  return short?.registry === dockerHub ? short.name : undefined;
}

function isRegistry(text: string): boolean {
  try {
    return /^([\w.-]+|\[[\da-f:]+\])(:\d+)?$/i.test(text) && new URL(`https://${text}`).host !== '';
  } catch (error) {
    if (error instanceof TypeError) return false;
    throw error;
  }
}
