import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { afterAll, expect, it } from 'vitest';

import { readAdmission } from '../../src/cli/flags/apiserver/admission.ts';
import type { ApiServerFlags } from '../../src/cli/flags/apiserver/flag-table.ts';

const directory = mkdtempSync(join(tmpdir(), 'drydock-test-'));
afterAll(() => rmSync(directory, { recursive: true }));

const read = (more: Partial<ApiServerFlags>) =>
  readAdmission({
    'default-not-ready-toleration-seconds': '300',
    'default-unreachable-toleration-seconds': '60',
    ...more,
  } as ApiServerFlags);

const podSecurityOf = (text: string) => {
  const path = join(directory, 'admission.yaml');
  writeFileSync(path, text);
  return read({ 'admission-control-config-file': path }).podSecurity;
};

it('reads the PodSecurity configuration inline or from a relative path', () => {
  const configuration = `{ kind: PodSecurityConfiguration, defaults: { enforce: baseline, warn-version: v1.30 }, exemptions: { namespaces: [kube-system] } }`;
  writeFileSync(join(directory, 'pods.yaml'), configuration);
  const expected = {
    defaults: {
      enforce: { level: 'baseline', version: 'latest' },
      audit: { level: 'privileged', version: 'latest' },
      warn: { level: 'privileged', version: 'v1.30' },
    },
    exemptions: { usernames: [], runtimeClasses: [], namespaces: ['kube-system'] },
  };
  for (const source of [`configuration: ${configuration}`, 'path: pods.yaml'])
    expect(
      podSecurityOf(`{ kind: AdmissionConfiguration, plugins: [{ name: PodSecurity, ${source} }] }`),
    ).toEqual(expected);
});

it('rejects unsupported or invalid admission configuration', () => {
  const plugin = (text: string) => () =>
    podSecurityOf(`{ kind: AdmissionConfiguration, plugins: [{ ${text} }] }`);
  expect(plugin('name: EventRateLimit')).toThrow('plugin EventRateLimit is not configurable');
  expect(
    plugin(
      'name: PodSecurity, configuration: { kind: PodSecurityConfiguration, defaults: { enforce: some } }',
    ),
  ).toThrow('enforce must be one of privileged, baseline, restricted');
  expect(() => podSecurityOf('kind: Pod')).toThrow('is not an AdmissionConfiguration');
});

it('treats the deprecated --admission-control as the complete list of plugins', () => {
  const { enable, disable, toleratedSeconds } = read({ 'admission-control': 'NamespaceLifecycle,Priority' });
  expect(enable).toEqual(['NamespaceLifecycle', 'Priority']);
  expect(disable).toContain('LimitRanger');
  expect(disable).not.toContain('Priority');
  expect(toleratedSeconds).toEqual({ notReady: 300, unreachable: 60 });
});

it.each([
  [{ 'disable-admission-plugins': 'ServiceAcount' }, 'did you mean ServiceAccount'],
  [{ 'enable-admission-plugins': 'AlwaysPullImages' }, 'unknown admission plugin'],
  [{ 'enable-admission-plugins': 'PodSecurity', 'disable-admission-plugins': 'PodSecurity' }, 'remove it'],
  [{ 'admission-control': 'Priority', 'enable-admission-plugins': 'NodeRestriction' }, 'cannot be combined'],
])('rejects the flags %o', (flags, message) => {
  expect(() => read(flags)).toThrow(message);
});

it('accepts disabling a plugin that only kube-apiserver has', () => {
  expect(read({ 'disable-admission-plugins': 'AlwaysPullImages' }).disable).toEqual(['AlwaysPullImages']);
});

const podSecurity = (fields) =>
  `{ name: PodSecurity, configuration: { kind: PodSecurityConfiguration, ${fields} } }`;
const quota = (scope) =>
  `{ name: ResourceQuota, configuration: { kind: ResourceQuotaConfiguration, limitedResources: [{ resource: pods, matchScopes: [${scope}] }] } }`;

const baseline = 'defaults: { enforce: baseline }';

it.each([
  [
    podSecurity('defaults: { enfroce: restricted, enforce: baseline }'),
    /admission.yaml:2: unknown key "enfroce".*did you mean enforce/,
  ],
  [podSecurity(`${baseline}, metadata: {}`), 'unknown key "metadata"'],
  [podSecurity(`${baseline}, exemptions: { runtimeClassNames: [a] }`), 'unknown key "runtimeClassNames"'],
  [podSecurity(`${baseline}, exemptions: []`), 'expected a map'],
  [podSecurity(`${baseline}, exemptions: { namespaces: kube-system }`), 'expected a list'],
  [podSecurity(`${baseline}, exemptions: { namespaces: ["team-*"] }`), /invalid namespaces "team-\*"/],
  [podSecurity(`${baseline}, apiVersion: v1`), 'invalid apiVersion "v1"'],
  [`${podSecurity('')}, ${podSecurity(baseline)}`, 'configured twice'],
  ['{ name: PodSecurity, path: baseline.yaml, configuration: {} }', 'exactly one of configuration and path'],
  ['{ name: PodSecurity, path: baseline.yaml, note: a }', 'unknown key "note"'],
  [podSecurity('defaults: { enforce: restricted, enforce: privileged }'), /admission.yaml:2: .*remove one/],
  ['{ name: PodSecurty, path: baseline.yaml }', 'did you mean PodSecurity'],
  [podSecurity('defaults: { enforce: }'), 'enforce must be one of'],
  ['{ name: PodSecurity }', 'exactly one of configuration and path'],
  ['{ name: PodSecurity, path: missing.yaml }', /admission.yaml:2: .*missing.yaml/],
  [quota('{ scopeName: PriorityClass, operator: In }'), 'the operator In requires values'],
  [quota('{ scopeName: Priority, operator: Exists }'), 'invalid scopeName'],
])('rejects the plugins %s', (plugins, message) => {
  expect(() => podSecurityOf(`kind: AdmissionConfiguration\nplugins: [${plugins}]`)).toThrow(message);
});

it('reads the limited resources of ResourceQuota', () => {
  const scope = { scopeName: 'PriorityClass', operator: 'In', values: ['high'] };
  const path = join(directory, 'quota.yaml');
  writeFileSync(path, `kind: AdmissionConfiguration\nplugins: [${quota(JSON.stringify(scope))}]`);
  expect(read({ 'admission-control-config-file': path }).limitedResources).toEqual([
    { apiGroup: '', resource: 'pods', matchContains: [], matchScopes: [scope] },
  ]);
});
