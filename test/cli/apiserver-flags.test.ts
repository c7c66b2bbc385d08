import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { Command } from 'commander';
import { afterAll, expect, it } from 'vitest';

import { readAudit } from '../../src/cli/flags/apiserver/audit.ts';
import { readAuthentication } from '../../src/cli/flags/apiserver/authentication.ts';
import { readAuthorization } from '../../src/cli/flags/apiserver/authorization.ts';
import { flagGroups } from '../../src/cli/flags/apiserver/flag-table.ts';
import { readStoreLocation } from '../../src/cli/flags/apiserver/store.ts';
import { readKubeletTls } from '../../src/cli/flags/apiserver/tls.ts';
import { readTokenTable } from '../../src/cli/flags/apiserver/tokens.ts';
import { FlagSet } from '../../src/cli/flags/flag-set.ts';

const directory = mkdtempSync(join(tmpdir(), 'drydock-test-'));
afterAll(() => rmSync(directory, { recursive: true }));

function fileOf(content: string | Buffer): string {
  const path = join(directory, 'file');
  writeFileSync(path, content);
  return path;
}

function parse(...args: string[]) {
  const flagSet = new FlagSet(flagGroups);
  const command = new Command().exitOverride().configureOutput({ writeErr() {} });
  flagSet.addTo(command);
  command.parse(args, { from: 'user' });
  return flagSet.values(flagSet.explicitFlags(command), expect.unreachable);
}

it.each([
  ['--audit-log-mode=async', 'Allowed choices'],
  ['--tls-sni-cert-key=a.crt,a.key', 'only one certificate'],
  ['--tls-curve-preferences=29', 'not configurable'],
  ['--audit-log-path=-', 'requires --audit-policy-file'],
  ['--audit-policy-file=policy.yaml', 'requires --audit-log-path'],
  ['--oidc-username-claim=email', 'must be specified together'],
  ['--oidc-issuer-url=https://a --oidc-client-id=a --oidc-required-claim=a=1,a=2', '"a" has two values'],
  ['--kubelet-client-certificate=a.crt', 'must be specified together'],
  [`--kubelet-certificate-authority=${join(directory, 'file')}`, 'expected certificates in PEM format'],
  ['--etcd-servers=http://a:1 --etcd-cafile=ca.crt', 'requires https URLs'],
  ['--v=0', 'needs a store'],
])('rejects %s', (args, message) => {
  fileOf('');
  expect(() => {
    const flags = parse(...args.split(' '));
    readAudit(flags);
    readAuthentication(flags, []);
    readKubeletTls(flags);
    readStoreLocation(flags);
  }).toThrow(message);
});

it.each([
  ['level: None, user: [a]', /file:3: unknown key "user".*did you mean users/],
  ['level: None, users: a', 'file:3: invalid users: expected a list'],
  ['level: None, resources: [secrets]', 'expected a map'],
  ['level: None, resources: [{ resource: [events] }]', 'unknown key "resource"'],
  ['level: Metadata, level: None', /file:3: .*remove one/],
  ['level: Metadata, omitManagedFields: maybe', 'expected true or false'],
  ['level: Metadata, resources: [{ group: apps/v1 }]', 'not an API group'],
  ['level: Metadata, resources: [{ resourceNames: [a] }]', 'requires at least one resource'],
  ['level: Metadata, nonResourceURLs: [healthz]', 'must begin with "/"'],
  ['level: Metadata, nonResourceURLs: [/a], namespaces: [a]', 'cannot apply to both'],
])('rejects the audit rule { %s }', (rule, message) => {
  const path = fileOf(`apiVersion: audit.k8s.io/v1\nkind: Policy\nrules: [{ ${rule} }]`);
  expect(() => readAudit(parse('--audit-log-path=-', `--audit-policy-file=${path}`))).toThrow(message);
});

function authenticationOf(fields: string, issuer = '') {
  const path = fileOf(`apiVersion: apiserver.config.k8s.io/v1
kind: AuthenticationConfiguration
jwt:
- issuer: { url: "https://a", audiences: [a], ${issuer} }
  claimMappings: { username: { claim: sub, prefix: "" } }
  ${fields}`);
  return readAuthentication(parse(`--authentication-config=${path}`), []);
}

it.each([
  ['claimValidationRule: []', /file:6: unknown key "claimValidationRule"/, ''],
  ['claimValidationRules: { claim: hd, requiredValue: a }', 'expected a list', ''],
  ['userValidationRules: { expression: "false" }', 'expected a list', ''],
  ['claimValidationRules: [{ claim: a, requiredValue: x }, { claim: a }]', 'Duplicate value', ''],
  ['claimValidationRules: [{ expression: "true", requiredValue: x }]', "requiredValue can't be set", ''],
  ['\nanonymous: { enabled: true, conditions: { path: /livez } }', 'expected a list', ''],
  ['', 'expected certificates in PEM format', 'certificateAuthority: ca.crt'],
  ['', 'egress selectors are not supported', 'egressSelectorType: cluster'],
])('rejects the authentication configuration %j: %s', (fields, message, issuer) => {
  expect(() => authenticationOf(fields, issuer)).toThrow(message);
});

it('reads a required value as it is written', () => {
  const { openId } = authenticationOf('claimValidationRules: [{ claim: tenant, requiredValue: 010 }]');
  expect(openId.issuers[0].requiredClaims).toEqual({ tenant: '010' });
});

const tokensOf = (content: string | Buffer) =>
  readTokenTable(parse(`--token-auth-file=${fileOf(content)}`)).tokenAuthFile;

it.each([
  ['t,ann,1\nt,root,2', 'line 2: an earlier line has the same token'],
  ['t,ann,1,"admins', 'line 1: a quotation mark'],
  ['t,ann,1,“admins”', 'line 1: a quotation mark'],
  ['token,user,uid,groups\nt,ann,1', 'line 1: a header'],
  ['t;ann;1', 'line 1: expected token,user,uid'],
])('rejects the token file %j', (text, message) => {
  expect(() => tokensOf(text)).toThrow(message);
});

it('reads a token file in UTF-16', () => {
  expect(tokensOf(Buffer.from('\uFEFFt,ann,1, "a,b"\r\n', 'utf16le')).get('t').groups).toEqual(['a', 'b']);
});

it.each([
  ['certificate-authorty: ca.crt', 'unknown key "certificate-authorty"'],
  ['server: "https://b"', 'remove one'],
])('rejects a webhook whose cluster has %s', (field, message) => {
  const path = fileOf(`clusters: [{ name: a, cluster: { server: "https://a", ${field} } }]`);
  const flags = parse('--authorization-mode=Webhook', `--authorization-webhook-config-file=${path}`);
  expect(() => readAuthorization(flags)).toThrow(message);
});
