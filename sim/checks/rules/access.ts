import { sortedJson } from '../../../src/api/formats/json.ts';
import type { ApiObject } from '../../../src/api/types/meta.ts';
import {
  clusterRoles,
  secrets,
  serviceAccounts,
  validatingAdmissionPolicies,
} from '../../../src/client/resources.ts';
import { isKind, objectLabel } from '../../cluster/cluster-state.ts';
import {
  discrepancy,
  statusDiscrepancies,
  type Discrepancy,
  type Snapshot,
} from '../checkers/cluster/convergence/snapshot.ts';
import { selects } from '../checkers/cluster/scheduling-rules.ts';
import { isTerminating } from '../checkers/workloads/objects.ts';
import { defineGoal } from './goal.ts';
import { defineWriteRule } from './write-rule.ts';

export const accountAnnotation = 'kubernetes.io/service-account.name';

export const accessRules = [
  defineWriteRule({
    name: 'keeps-valid-tokens',
    requires: 'A token Secret is deleted only after a live read has shown that its service account is gone.',
    of: ['serviceaccount-token-controller'],
    ref: secrets,
    verbs: ['delete'],
    check({ object, view }) {
      const isOrphan = view.versions(secrets, object.metadata.uid).some((secret) => {
        const { namespace, annotations } = secret.metadata;
        const accounts = view.read(serviceAccounts, namespace, annotations?.[accountAnnotation]);
        return accounts.some((account) => !isAccountOf(secret, account));
      });
      return isOrphan ? undefined : `deleted ${objectLabel(object)}`;
    },
  }),
  defineGoal({
    name: 'tokens-follow-accounts',
    requires: 'A token Secret has a token while its service account exists, and is deleted otherwise.',
    of: ['serviceaccount-token-controller'],
    appliesTo: (one) => isKind(one, secrets) && one.type === 'kubernetes.io/service-account-token',
    *find({ state }) {
      for (const secret of state.list(secrets)) {
        if (secret.type !== 'kubernetes.io/service-account-token' || isTerminating(secret)) continue;
        const { namespace, annotations } = secret.metadata;
        if (!isAccountOf(secret, state.get(serviceAccounts, namespace, annotations![accountAnnotation]!)))
          yield discrepancy(secret, 'has outlived its service account');
        else if (!secret.data?.['token'] && !secret.immutable) yield discrepancy(secret, 'has no token');
      }
    },
  }),
  defineGoal({
    name: 'roles-aggregate',
    requires: 'An aggregated ClusterRole has exactly the rules of the other roles that it selects.',
    of: ['clusterrole-aggregation-controller'],
    appliesTo: (one) => 'aggregationRule' in one,
    find: aggregationDiscrepancies,
  }),
  defineGoal({
    name: 'policies-get-checked',
    requires: 'Each generation of a ValidatingAdmissionPolicy is type checked.',
    of: ['validatingadmissionpolicy-status-controller'],
    appliesTo: ({ kind }) => kind === 'ValidatingAdmissionPolicy',
    *find({ state }) {
      for (const policy of state.list(validatingAdmissionPolicies))
        yield* statusDiscrepancies(policy, { observedGeneration: policy.metadata.generation });
    },
  }),
];

function isAccountOf({ metadata }: ApiObject, account: ApiObject | undefined): boolean {
  const uid = metadata.annotations?.['kubernetes.io/service-account.uid'];
  return account !== undefined && (!uid || uid === account.metadata.uid);
}

function* aggregationDiscrepancies({ state }: Snapshot): Iterable<Discrepancy> {
  const roles = state.list(clusterRoles);
  for (const role of roles) {
    const selectors = role.aggregationRule?.clusterRoleSelectors;
    if (selectors === undefined) continue;
    const parts = roles.filter(
      (one) => one !== role && selectors.some((selector) => selects(selector, one.metadata.labels)),
    );
    const expected = new Set(parts.flatMap(({ rules }) => rules ?? []).map(textOfRule));
    const actual = new Set((role.rules ?? []).map(textOfRule));
    if ((role.rules ?? []).length !== expected.size || [...actual].some((rule) => !expected.has(rule)))
      yield discrepancy(role, 'does not have the rules of the roles that it aggregates');
  }
}

const ruleTexts = new WeakMap<object, string>();

function textOfRule(rule: object): string {
  return ruleTexts.getOrInsertComputed(rule, () => sortedJson(rule));
}
