import type { FieldErrors } from '../validation/field-errors.ts';
import { isMap, listOf, textOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import { legacyIpProblems } from '../formats/ip.ts';
import { dnsSubdomainProblems, searchDomainProblems } from '../validation/names.ts';
import { eachAt } from './each.ts';

/** Validates the DNS configuration of a pod. The limits are those of the libc resolver. */

const nameserversMax = 3;
const searchesMax = 32;
const searchListMaxLength = 2048;

export function checkDns(spec: JsonMap, path: string, errors: FieldErrors): void {
  const config = spec['dnsConfig'];
  const isAlone = spec['dnsPolicy'] === 'None';
  if (!isMap(config)) {
    if (isAlone) errors.required(path, 'must provide `dnsConfig` when `dnsPolicy` is None');
    return;
  }
  const { nameservers, searches } = config;
  const servers = listOf(nameservers).map(textOf);
  const domains = listOf(searches).map(textOf);
  if (isAlone && servers.length === 0)
    return errors.required(
      `${path}.nameservers`,
      'must provide at least one DNS nameserver when `dnsPolicy` is None',
    );
  if (servers.length > nameserversMax)
    errors.invalid(
      `${path}.nameservers`,
      `must not have more than ${nameserversMax} nameservers`,
      nameservers,
    );
  for (const [index, ip] of servers.entries()) {
    errors.problems(`${path}.nameservers[${index}]`, ip, legacyIpProblems(ip));
  }
  if (domains.length > searchesMax)
    errors.invalid(`${path}.searches`, `must not have more than ${searchesMax} search paths`, searches);
  if (domains.join(' ').length > searchListMaxLength) {
    const detail = `must not have more than ${searchListMaxLength} characters (including spaces) in the search list`;
    errors.invalid(`${path}.searches`, detail, searches);
  }
  for (const [index, domain] of domains.entries()) {
    if (domain === '.') continue;
    const name = domain.replace(/\.$/, '');
    errors.problems(`${path}.searches[${index}]`, name, searchDomainProblems(name));
  }
  eachAt(config['options'], `${path}.options`, ({ name }, field) => {
    if (name === undefined) errors.required(field, 'must not be empty');
  });
}

export function checkHostAliases(aliases: unknown, path: string, errors: FieldErrors): void {
  eachAt(aliases, path, ({ ip, hostnames }, field) => {
    errors.problems(`${field}.ip`, ip, legacyIpProblems(textOf(ip)));
    for (const [index, name] of listOf(hostnames).map(textOf).entries())
      errors.problems(`${field}.hostnames[${index}]`, name, dnsSubdomainProblems(name));
  });
}
