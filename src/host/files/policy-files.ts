/** Reads an audit policy and an AuthenticationConfiguration. Both functions throw a UserError that names the file. */

import { AuditPolicy } from '../../apiserver/audit/audit-policy.ts';
import {
  readAuthenticationConfiguration,
  type AuthenticationConfiguration,
} from '../../apiserver/authentication/openid/configuration.ts';
import { usageError } from '../options.ts';
import { requireCertificates } from './certificate-field.ts';
import { YamlField, type Shape } from './yaml-field.ts';

const texts = ['text'] as const;
const document = { apiVersion: 'text', kind: 'text' } as const;
const omissions = { omitStages: texts, omitManagedFields: 'flag' } as const;

const auditPolicy: Shape = {
  ...document,
  metadata: 'any',
  ...omissions,
  rules: [
    {
      level: 'text',
      users: texts,
      userGroups: texts,
      verbs: texts,
      resources: [{ group: 'text', resources: texts, resourceNames: texts }],
      namespaces: texts,
      nonResourceURLs: texts,
      ...omissions,
    },
  ],
};

const mapping = { claim: 'text', prefix: 'text', expression: 'text' } as const;

const authentication: Shape = {
  ...document,
  anonymous: { enabled: 'flag', conditions: [{ path: 'text' }] },
  jwt: [
    {
      issuer: {
        url: 'text',
        discoveryURL: 'text',
        certificateAuthority: 'text',
        audiences: texts,
        audienceMatchPolicy: 'text',
        egressSelectorType: 'text',
      },
      claimValidationRules: [{ claim: 'text', requiredValue: 'text', expression: 'text', message: 'text' }],
      claimMappings: {
        username: mapping,
        groups: mapping,
        uid: { claim: 'text', expression: 'text' },
        extra: [{ key: 'text', valueExpression: 'text' }],
      },
      userValidationRules: [{ expression: 'text', message: 'text' }],
    },
  ],
};

export function readAuditPolicyFile(path: string): AuditPolicy {
  return readFile('audit-policy-file', path, (root) => new AuditPolicy(root.decode(auditPolicy)));
}

/** `ownIssuers` are the issuers of service account tokens. */
export function readAuthenticationFile(
  path: string,
  ownIssuers: readonly string[],
): AuthenticationConfiguration {
  return readFile('authentication-config', path, (root) => {
    const configuration = readAuthenticationConfiguration(root.decode(authentication), ownIssuers);
    for (const item of root.field('jwt').items()) {
      const ca = item.field('issuer').field('certificateAuthority');
      requireCertificates(ca, ca.text());
    }
    return configuration;
  });
}

function readFile<T>(flag: string, path: string, read: (root: YamlField) => T): T {
  try {
    return read(YamlField.read(path));
  } catch (error) {
    const { message } = error as Error;
    throw usageError(`invalid --${flag} ${message.startsWith(path) ? message : `${path}: ${message}`}`);
  }
}
