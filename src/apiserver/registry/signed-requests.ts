import type { FieldError } from '../../api/validation/field-error.ts';
import { mapOf, textOf } from '../../api/formats/json.ts';
import { pemBlocks } from '../../api/formats/pem.ts';
import type { Resource } from '../../api/meta/resource.ts';
import { decodeBase64 } from '../../base/base64.ts';
import { decodeUtf8, emptyBytes } from '../../base/bytes.ts';
import type { CheckCertificateRequest } from '../../platform/credentials.ts';

const field = 'spec.request';

/**
 * Requires a CertificateSigningRequest to be signed by its own key, so that a client cannot request a
 * certificate for a key that it does not hold.
 */
export function withSignedRequests(
  resources: readonly Resource[],
  check: CheckCertificateRequest,
): readonly Resource[] {
  return resources.map((resource) => {
    if (resource.resource !== 'certificatesigningrequests') return resource;
    const { strategy } = resource;
    const validate = (object: Parameters<typeof strategy.validate>[0]): readonly FieldError[] => {
      const errors = strategy.validate(object);
      if (errors.some((error) => error.field === field)) return errors;
      const value = textOf(mapOf(mapOf(object)['spec'])['request']);
      const [block] = pemBlocks(decodeUtf8(decodeBase64(value) ?? emptyBytes));
      const detail = check(block?.bytes ?? emptyBytes);
      return detail === undefined ? errors : [{ type: 'Invalid', field, value, detail }, ...errors];
    };
    return { ...resource, strategy: { ...strategy, validate } };
  });
}
