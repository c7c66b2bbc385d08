import { decodeBase64 } from '../../base/base64.ts';
import { decodeUtf8, emptyBytes } from '../../base/bytes.ts';
import { mapOf, textOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import { isDerSequence, pemBlocks } from '../formats/pem.ts';

/** Returns the base64 `caBundle` of a definition's conversion webhook, or '' if it has none. */
export function conversionBundleOf(definition: JsonMap): string {
  const { webhook } = mapOf(mapOf(definition['spec'])['conversion']);
  return textOf(mapOf(mapOf(webhook)['clientConfig'])['caBundle']);
}

/**
 * Returns client-go's error if no CA certificate can be loaded from `bundle`. Manifests often contain just a
 * newline until a CA injector fills it in.
 */
export function bundleProblem(bundle: string): string | undefined {
  if (bundle === '') return undefined;
  const blocks = pemBlocks(decodeUtf8(decodeBase64(bundle) ?? emptyBytes));
  const certificates = blocks.filter(({ type, hasHeaders }) => type === 'CERTIFICATE' && !hasHeaders);
  if (certificates.some(({ bytes }) => isDerSequence(bytes))) return undefined;
  if (blocks.length === 0) return 'unable to parse bytes as PEM block';
  return certificates.length === 0
    ? 'no valid certificate authority data seen'
    : 'failed to parse certificate: x509: malformed certificate';
}
