import { FieldErrors } from '../validation/field-errors.ts';
import { cidrProblems, isIpV6 } from '../formats/ip.ts';
import { listOf, mapOf, textOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import { dnsSubdomainProblems } from '../validation/names.ts';
import { withMetadataOf } from '../meta/object-meta.ts';
import type { Resource } from '../meta/resource.ts';
import { ageOf, nameOf } from './cells.ts';
import { define } from './define.ts';

const field = 'spec.cidrs';

/**
 * A ServiceCIDR is a range from which Service addresses are allocated, with at most one CIDR per IP family.
 */
export const serviceCidrs: Resource = define('networking.k8s.io/v1', 'servicecidrs', {
  subresources: ['status'],
  prepareForStatusUpdate: withMetadataOf,
  cells: (object, nowMillis) => [nameOf(object), cidrsOf(object).join(','), ageOf(object, nowMillis)],
  nameProblems: dnsSubdomainProblems,
  newStatus: () => ({}),
  validateCreate: (object) => cidrListProblems(cidrsOf(object)).list,
  validateUpdate(object, old) {
    const errors = new FieldErrors();
    const cidrs = cidrsOf(object);
    const before = cidrsOf(old);
    const grows = before.length === 1 && cidrs.length === 2;
    if (cidrs.length !== before.length && !grows) {
      errors.invalid(field, 'field is immutable', cidrs);
      return errors.list;
    }
    for (const [index, cidr] of before.entries()) {
      errors.immutable(`${field}[${index}]`, cidrs[index], cidr);
    }
    return grows ? [...errors.list, ...cidrListProblems(cidrs).list] : errors.list;
  },
});

function cidrsOf(object: JsonMap): readonly string[] {
  return listOf(mapOf(object['spec'])['cidrs']).map(textOf);
}

function cidrListProblems(cidrs: readonly string[]): FieldErrors {
  const errors = new FieldErrors();
  if (cidrs.length === 0) errors.required(field, 'at least one CIDR required');
  if (cidrs.length > 2) errors.invalid(field, 'may only hold up to 2 values', { CIDRs: cidrs });
  if (cidrs.length === 0 || cidrs.length > 2) return errors;
  for (const [index, cidr] of cidrs.entries()) {
    errors.problems(`${field}[${index}]`, cidr, cidrProblems(cidr));
  }
  const families = cidrs.map((cidr) => isIpV6(cidr.split('/')[0]!));
  if (cidrs.length === 2 && families[0] === families[1] && errors.list.length === 0) {
    const detail = 'may specify no more than one IP for each IP family, i.e 192.168.0.0/24 and 2001:db8::/64';
    errors.invalid(field, detail, cidrs);
  }
  return errors;
}
