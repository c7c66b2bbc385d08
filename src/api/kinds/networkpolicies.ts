import { FieldErrors } from '../validation/field-errors.ts';
import { cidrWarnings, isSmallerCidr, legacyCidrProblems, parseCidr } from '../formats/ip.ts';
import { isMap, listOf, mapOf, textOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import { checkLabelSelector, selectorText } from '../meta/label-selector.ts';
import { dnsSubdomainProblems } from '../validation/names.ts';
import { eachAt } from '../pods/each.ts';
import { checkPort } from '../pods/ports.ts';
import type { Resource } from '../meta/resource.ts';
import { ageOf, nameOf, none } from './cells.ts';
import { define, withParts } from './define.ts';

const protocols = ['TCP', 'UDP', 'SCTP'];
const policyTypes = ['Ingress', 'Egress'];

/** The two traffic directions, each with the name of its peers field. */
const directions = [
  ['ingress', 'from'],
  ['egress', 'to'],
] as const;

/** A NetworkPolicy specifies the traffic that is allowed to and from a set of pods. */
export const networkPolicies: Resource = define('networking.k8s.io/v1', 'networkpolicies', {
  cells(object, nowMillis) {
    const selected = selectorText(mapOf(object['spec'])['podSelector']);
    return [nameOf(object), selected || none, ageOf(object, nowMillis)];
  },
  nameProblems: dnsSubdomainProblems,
  countsGenerations: true,
  defaults(object) {
    const spec = mapOf(object['spec']);
    const given = listOf(spec['policyTypes']);
    const types = listOf(spec['egress']).length === 0 ? ['Ingress'] : policyTypes;
    const rules = directions.flatMap(([name]) =>
      spec[name] === undefined ? [] : [[name, withProtocols(spec[name])] as const],
    );
    return withParts(object, {
      spec: { ...spec, ...Object.fromEntries(rules), policyTypes: given.length === 0 ? types : given },
    });
  },
  validate(object) {
    const errors = new FieldErrors();
    const spec = mapOf(object['spec']);
    checkLabelSelector(spec['podSelector'], 'spec.podSelector', errors);
    for (const [name, peers] of directions) {
      eachAt(spec[name], `spec.${name}`, (rule, path) => {
        eachAt(rule['ports'], `${path}.ports`, (port, field) => checkPolicyPort(port, field, errors));
        eachAt(rule[peers], `${path}.${peers}`, (peer, field) => checkPeer(peer, field, errors));
      });
    }
    const types = listOf(spec['policyTypes']);
    if (types.length > policyTypes.length) {
      errors.invalid('spec.policyTypes', 'may not specify more than two policyTypes', types);
      return errors.list;
    }
    for (const [index, type] of types.entries()) {
      if (!policyTypes.includes(textOf(type)))
        errors.notSupported(`spec.policyTypes[${index}]`, type, policyTypes);
    }
    return errors.list;
  },
  warnings(object) {
    const warnings: string[] = [];
    for (const [name, peers] of directions) {
      eachAt(mapOf(object['spec'])[name], `spec.${name}`, (rule, path) =>
        eachAt(rule[peers], `${path}.${peers}`, ({ ipBlock }, field) => {
          const { cidr, except } = mapOf(ipBlock);
          warnings.push(...cidrWarnings(textOf(cidr), `${field}.ipBlock.cidr`));
          for (const [index, part] of listOf(except).entries()) {
            warnings.push(...cidrWarnings(textOf(part), `${field}.ipBlock.except[${index}]`));
          }
        }),
      );
    }
    return warnings;
  },
});

function withProtocols(rules: unknown): unknown {
  return listOf(rules).map((item) => {
    const rule = mapOf(item);
    if (!Array.isArray(rule['ports'])) return item;
    return { ...rule, ports: rule['ports'].map((port) => ({ protocol: 'TCP', ...mapOf(port) })) };
  });
}

function checkPolicyPort({ protocol, port, endPort }: JsonMap, path: string, errors: FieldErrors): void {
  if (!protocols.includes(textOf(protocol))) errors.notSupported(`${path}.protocol`, protocol, protocols);
  const field = `${path}.endPort`;
  if (typeof port === 'number') {
    checkPort(port, `${path}.port`, errors);
    if (endPort === undefined) return;
    if (Number(endPort) < port) errors.invalid(field, 'must be greater than or equal to `port`', port);
    checkPort(endPort, field, errors);
  } else if (port === undefined) {
    if (endPort !== undefined)
      errors.invalid(field, 'may not be specified when `port` is not specified', endPort);
  } else {
    if (endPort !== undefined)
      errors.invalid(field, 'may not be specified when `port` is non-numeric', endPort);
    checkPort(port, `${path}.port`, errors);
  }
}

function checkPeer(peer: JsonMap, path: string, errors: FieldErrors): void {
  const given = ['podSelector', 'namespaceSelector', 'ipBlock'].filter((name) => isMap(peer[name]));
  checkLabelSelector(peer['podSelector'], `${path}.podSelector`, errors);
  checkLabelSelector(peer['namespaceSelector'], `${path}.namespaceSelector`, errors);
  if (isMap(peer['ipBlock'])) checkIpBlock(peer['ipBlock'], `${path}.ipBlock`, errors);
  if (given.length === 0) errors.required(path, 'must specify a peer');
  else if (given.length > 1 && given.includes('ipBlock')) {
    errors.forbidden(path, 'may not specify both ipBlock and another peer');
  }
}

function checkIpBlock({ cidr, except }: JsonMap, path: string, errors: FieldErrors): void {
  const text = textOf(cidr);
  if (text === '') return errors.required(`${path}.cidr`);
  errors.problems(`${path}.cidr`, text, legacyCidrProblems(text));
  const outer = parseCidr(text);
  if (outer === undefined) return;
  for (const [index, part] of listOf(except).map(textOf).entries()) {
    const field = `${path}.except[${index}]`;
    errors.problems(field, part, legacyCidrProblems(part));
    const inner = parseCidr(part);
    if (inner !== undefined && !isSmallerCidr(inner, outer)) {
      errors.invalid(field, 'must be a strict subset of `cidr`', part);
    }
  }
}
