import { FieldErrors } from '../validation/field-errors.ts';
import { isIpV4, isIpV6 } from '../formats/ip.ts';
import { isMap, listOf, mapOf, textOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import {
  dnsLabelProblems,
  dnsSubdomainProblems,
  portNameProblems,
  wildcardDomainProblems,
} from '../validation/names.ts';
import { eachAt } from '../pods/each.ts';
import { checkPort } from '../pods/ports.ts';
import type { Resource } from '../meta/resource.ts';
import { ageOf, nameOf, none } from './cells.ts';
import { define } from './define.ts';
import { checkLocalReference } from './ingressclasses.ts';
import { checkBalancerStatus } from './service-validation.ts';
import { balancerAddresses } from './services.ts';

const classAnnotation = 'kubernetes.io/ingress.class';
/** The number of hosts that the table lists before it summarizes the rest. */
const hostsShownMax = 3;

/** Ingresses route external HTTP requests to Services. */
export const ingresses: Resource = define('networking.k8s.io/v1', 'ingresses', {
  subresources: ['status'],
  cells(object, nowMillis) {
    const spec = mapOf(object['spec']);
    return [
      nameOf(object),
      spec['ingressClassName'] ?? none,
      hostsText(spec['rules']),
      balancerAddresses(object['status']).join(','),
      listOf(spec['tls']).length === 0 ? '80' : '80, 443',
      ageOf(object, nowMillis),
    ];
  },
  nameProblems: dnsSubdomainProblems,
  countsGenerations: true,
  newStatus: () => ({ loadBalancer: {} }),
  validate: (object) => specProblems(mapOf(object['spec'])).list,
  validateCreate(object) {
    const errors = new FieldErrors();
    const annotation = annotatedClass(object);
    const named = mapOf(object['spec'])['ingressClassName'];
    if (annotation !== undefined && named !== undefined && annotation !== named) {
      const detail = 'must match `ingressClassName` when both are specified';
      errors.invalid(`annotations.${classAnnotation}`, detail, annotation);
    }
    return errors.list;
  },
  validateStatusUpdate(object) {
    const errors = new FieldErrors();
    checkBalancerStatus(object['status'], errors);
    return errors.list;
  },
  warnings(object, old) {
    const isNamed = mapOf(object['spec'])['ingressClassName'] !== undefined;
    if (old !== undefined || annotatedClass(object) === undefined || isNamed) return [];
    return [`annotation "${classAnnotation}" is deprecated, please use 'spec.ingressClassName' instead`];
  },
});

function annotatedClass(object: JsonMap): unknown {
  return mapOf(mapOf(object['metadata'])['annotations'])[classAnnotation];
}

function hostsText(rules: unknown): string {
  const hosts = listOf(rules)
    .map((rule) => textOf(mapOf(rule)['host']))
    .filter((host) => host !== '');
  if (hosts.length === 0) return '*';
  const shown = hosts.slice(0, hostsShownMax).join(',');
  return hosts.length > hostsShownMax ? `${shown} + ${hosts.length - hostsShownMax} more...` : shown;
}

function specProblems(spec: JsonMap): FieldErrors {
  const errors = new FieldErrors();
  const { rules, defaultBackend, tls, ingressClassName } = spec;
  if (listOf(rules).length === 0 && !isMap(defaultBackend)) {
    errors.invalid('spec', 'either `defaultBackend` or `rules` must be specified', rules ?? null);
  }
  if (isMap(defaultBackend)) checkBackend(defaultBackend, 'spec.defaultBackend', errors);
  eachAt(rules, 'spec.rules', ({ host, http }, path) => {
    checkHost(textOf(host), `${path}.host`, errors);
    if (!isMap(http)) return;
    if (listOf(http['paths']).length === 0) errors.required(`${path}.http.paths`);
    eachAt(http['paths'], `${path}.http.paths`, (item, field) => checkPath(item, field, errors));
  });
  eachAt(tls, 'spec.tls', ({ hosts, secretName }, path) => {
    for (const [index, host] of listOf(hosts).map(textOf).entries()) {
      errors.problems(`${path}.hosts[${index}]`, host, domainProblems(host));
    }
    const secret = textOf(secretName);
    if (secret !== '') errors.problems(`${path}.secretName`, secret, dnsSubdomainProblems(secret));
  });
  if (ingressClassName !== undefined) {
    const problems = dnsSubdomainProblems(textOf(ingressClassName));
    errors.problems('spec.ingressClassName', ingressClassName, problems);
  }
  return errors;
}

function domainProblems(host: string): readonly string[] {
  return host.includes('*') ? wildcardDomainProblems(host) : dnsSubdomainProblems(host);
}

function checkHost(host: string, field: string, errors: FieldErrors): void {
  if (host === '') return;
  if (isIpV4(host) || isIpV6(host)) errors.invalid(field, 'must be a DNS name, not an IP address', host);
  errors.problems(field, host, domainProblems(host));
}

const pathTypes = ['Exact', 'ImplementationSpecific', 'Prefix'];

function checkPath({ path, pathType, backend }: JsonMap, at: string, errors: FieldErrors): void {
  if (typeof pathType !== 'string') return errors.required(`${at}.pathType`, 'pathType must be specified');
  const text = textOf(path);
  const field = `${at}.path`;
  const isExact = pathType === 'Exact' || pathType === 'Prefix';
  if (!pathTypes.includes(pathType)) errors.notSupported(`${at}.pathType`, pathType, pathTypes);
  else if (!text.startsWith('/') && (isExact || text !== '')) {
    errors.invalid(field, 'must be an absolute path', text);
  }
  if (isExact) {
    for (const part of ['//', '/./', '/../', '%2f', '%2F']) {
      if (text.includes(part)) errors.invalid(field, `must not contain '${part}'`, text);
    }
    for (const end of ['/..', '/.']) {
      if (text.endsWith(end)) errors.invalid(field, `cannot end with '${end}'`, text);
    }
  }
  checkBackend(mapOf(backend), `${at}.backend`, errors);
}

function checkBackend({ resource, service }: JsonMap, path: string, errors: FieldErrors): void {
  if (isMap(resource)) {
    if (isMap(service)) errors.invalid(path, 'cannot set both resource and service backends', '');
    else checkLocalReference(resource, `${path}.resource`, errors);
    return;
  }
  if (!isMap(service)) return errors.invalid(path, 'resource or service backend is required', '');
  const serviceName = textOf(service['name']);
  if (serviceName === '') errors.required(`${path}.service.name`);
  else errors.problems(`${path}.service.name`, serviceName, dnsLabelProblems(serviceName));
  const { name, number } = mapOf(service['port']);
  const hasName = textOf(name) !== '';
  const hasNumber = Number(number ?? 0) !== 0;
  if (hasName && hasNumber) errors.invalid(path, 'cannot set both port name & port number', '');
  else if (hasName) errors.problems(`${path}.service.port.name`, name, portNameProblems(textOf(name)));
  else if (hasNumber) checkPort(number, `${path}.service.port.number`, errors);
  else errors.required(path, 'port name or number is required');
}
