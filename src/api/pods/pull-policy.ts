/** The default pull policy, which depends on the grammar of image references (github.com/distribution/reference). */

const pathLengthMax = 255;
/** Bounds the work of the patterns. No registry has a name that needs more. */
const referenceLengthMax = 1024;

const hostLabel = '[a-zA-Z0-9](?:[a-zA-Z0-9-]*[a-zA-Z0-9])?';
const host = `(?:${hostLabel}(?:\\.${hostLabel})*|\\[[a-fA-F0-9:]+\\])(?::\\d+)?`;
const segment = '[a-z0-9]+(?:(?:[._]|__|-+)[a-z0-9]+)*';
const digest = 'sha256:[a-f0-9]{64}|sha384:[a-f0-9]{96}|sha512:[a-f0-9]{128}';

/** Matches a reference with the tag `latest`, or with neither a tag nor a digest. Captures its path. */
const latestReference = new RegExp(
  `^(?:${host}/)?(${segment}(?:/${segment})*)(?::latest(?:@(?:${digest}))?)?$`,
);
const imageId = /^[a-f0-9]{64}$/;

/**
 * Returns Always if the image's tag is `latest`, even beside a digest, or if it has neither a tag nor a digest. As in
 * Kubernetes, an invalid reference gets IfNotPresent.
 */
export function defaultPullPolicy(image: string): 'Always' | 'IfNotPresent' {
  if (image.length > referenceLengthMax || imageId.test(image)) return 'IfNotPresent';
  const path = latestReference.exec(withRegistry(image))?.[1];
  return path !== undefined && path.length <= pathLengthMax ? 'Always' : 'IfNotPresent';
}

/** Expands a short name of Docker Hub, because the limit on the length applies to the full path. */
function withRegistry(image: string): string {
  const name = image.replace(/^(index\.)?docker\.io\/(?=[^/]*$)/, '');
  const slash = name.indexOf('/');
  if (slash < 0) return `docker.io/library/${name}`;
  const hasRegistry = /[.:A-Z]|^localhost$/.test(name.slice(0, slash));
  return hasRegistry ? name : `docker.io/${name}`;
}
