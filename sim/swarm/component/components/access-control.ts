import { encodeUtf8 } from '../../../../src/base/bytes.ts';
import { secretTokenClaim, secretTokenType } from '../../../../src/api/tokens/secret-token.ts';
import {
  clusterRoles,
  secrets,
  serviceAccounts,
  validatingAdmissionPolicies,
} from '../../../../src/client/resources.ts';
import { admissionPolicyStatus } from '../../../../src/controllers/housekeeping/admission-policy-status.ts';
import { clusterRoleAggregation } from '../../../../src/controllers/identity/cluster-role-aggregation.ts';
import { serviceAccountToken } from '../../../../src/controllers/identity/service-account-token.ts';
import type { KeyRing } from '../../../../src/platform/credentials.ts';
import { mismatch } from '../../../checks/checkers/cluster/convergence/snapshot.ts';
import { accountAnnotation } from '../../../checks/rules/access.ts';
import { defineRules } from '../../../checks/rules/rule.ts';
import { populate, type Population } from '../objects/population.ts';
import { defineReconciler } from '../reconcilers/reconciler.ts';

const rules = defineRules('access-control', {
  'fills-token-secrets': "A token Secret holds its namespace, the CA and its account's current token.",
  'keeps-current-tokens': 'A token is replaced only if its signing key was.',
  'checks-current-policy': "A policy's warnings name exactly its expressions that do not fit a matched kind.",
});

const encode = (text = ''): string => encodeUtf8(text).toBase64();
const expressions = ['object.immutable == true', 'object.typo == true'];
const schema = {
  type: 'object',
  properties: { immutable: { type: 'boolean' } },
  'x-kubernetes-group-version-kind': [{ group: '', version: 'v1', kind: 'Secret' }],
};

/** The controllers of service account tokens, aggregated roles and the status of admission policies. */
export const accessControlComponent = defineReconciler({
  name: 'access-control',
  weight: 0.5,
  writes: [secrets, serviceAccounts, clusterRoles, validatingAdmissionPolicies],
  calls: ['paths', 'paths', 'serviceaccounts:get'],
  users(random, plan) {
    const secret = () => ({
      metadata: { annotations: { [accountAnnotation]: random.pick(['robot', 'robot', 'other']) } },
      type: secretTokenType,
      data: { token: random.pick([null, encode('replaced'), encode('supplied')]) },
    });
    const role = (name: string) => ({
      metadata: { labels: { app: random.pick(['web', null]) } },
      rules: [{ apiGroups: [''], resources: ['pods'], verbs: [random.pick(['get', 'list', 'watch'])] }],
      aggregationRule: name === 'view' ? { clusterRoleSelectors: [{ matchLabels: { app: 'web' } }] } : null,
    });
    const resourceRules = [
      { apiGroups: [''], apiVersions: ['v1', 'v2'], resources: ['secrets'], operations: ['CREATE'] },
    ];
    const policy = () => ({
      spec: { matchConstraints: { resourceRules }, validations: [{ expression: random.pick(expressions) }] },
    });
    const focus = ['spec.validations', 'spec.paramKind', 'spec'];
    const values = {
      paramKind: [{ apiVersion: 'v1', kind: 'Secret' }],
      'validations.expression': expressions,
      messageExpression: ["'a'", 'string(object.typo)'],
    };
    const populations = random.pick<Population[]>([
      [
        { ref: serviceAccounts, names: ['robot', 'other'] },
        { ref: secrets, names: ['s', 't'], base: secret, edits: ['data'] },
      ],
      [{ ref: clusterRoles, names: ['view', 'x', 'y'], base: role, edits: ['metadata', 'rules'] }],
      [{ ref: validatingAdmissionPolicies, names: ['p'], base: policy, values, focus, edits: ['spec'] }],
    ]);
    return populations.flatMap((one) => populate(plan, one));
  },
  setUp(run) {
    const { api } = run;
    api.discovered = [secrets];
    api.handlers.set('/openapi/v3/api/v1', () => ({ components: { schemas: { Secret: schema } } }));
    // A token consists of its account's UID.
    const tokenKeys: KeyRing = {
      sign: async (claims) => String(claims[secretTokenClaim('service-account.uid')]),
      verify: async () => undefined,
      publicKeys: [],
    };
    run.rules.addGoal({
      ...rules['fills-token-secrets'],
      appliesTo: (one) => 'type' in one && one.type === secretTokenType,
      *find() {
        for (const secret of api.list(secrets)) {
          const { namespace, annotations = {}, deletionTimestamp } = secret.metadata;
          if (secret.type !== secretTokenType || secret.immutable || deletionTimestamp) continue;
          // The controller keeps a token that a user has supplied.
          const { token = '' } = secret.data ?? {};
          const isOwn = token === encode('replaced') || token.startsWith(encode('uid'));
          const account = api.find(serviceAccounts, `${namespace}/${annotations[accountAnnotation]}`);
          const filled = {
            namespace: encode(namespace),
            'ca.crt': encode('ca'),
            token: isOwn ? encode(account?.metadata.uid) : token,
          };
          yield* mismatch(secret, 'its data', secret.data, { ...secret.data, ...filled });
        }
      },
    });
    run.rules.onWrite(rules['keeps-current-tokens'], secrets, ({ previous, object }) => {
      const kept = ['', encode('replaced'), object.data?.['token']];
      return kept.includes(previous?.data?.['token'] ?? '') ? undefined : 'replaced a current token';
    });
    run.rules.onWrite(rules['checks-current-policy'], validatingAdmissionPolicies, ({ object }) => {
      const { matchConstraints, validations = [] } = object.spec;
      const hasSchema = matchConstraints?.resourceRules?.some(
        (one) =>
          one.apiGroups.includes('') && one.apiVersions.includes('v1') && one.resources.includes('secrets'),
      );
      const wrong = (hasSchema ? validations : []).flatMap((one, i) =>
        (['expression', 'messageExpression'] as const)
          .filter((field) => /object\.(?!immutable)/.test(one[field] ?? ''))
          .map((field) => `spec.validations[${i}].${field}`),
      );
      const warned = object.status?.typeChecking?.expressionWarnings?.map(({ fieldRef }) => fieldRef) ?? [];
      return `${warned}` === `${wrong}` ? undefined : `warned of [${warned}] instead of [${wrong}]`;
    });
    return {
      controllers: [serviceAccountToken, clusterRoleAggregation, admissionPolicyStatus],
      options: { rootCa: 'ca', tokenKeys, isReplacedToken: async (token) => token === 'replaced' },
    };
  },
});
