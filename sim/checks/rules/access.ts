import { derivedDiscrepancies } from '../checkers/cluster/convergence/derived-state.ts';
import { secrets, serviceAccounts } from '../../../src/client/resources.ts';
import { objectLabel } from '../../cluster/cluster-state.ts';
import { defineGoal } from './goal.ts';
import { defineWriteRule } from './write-rule.ts';

export const accessRules = [
  defineGoal({
    name: 'derived-state',
    requires: 'What components derive from other objects equals a new computation from the store.',
    of: [],
    find: derivedDiscrepancies,
  }),
  defineWriteRule({
    name: 'keeps-valid-tokens',
    requires: 'A token Secret is deleted only after a live read has shown that its service account is gone.',
    of: ['serviceaccount-token-controller'],
    ref: secrets,
    verbs: ['delete'],
    check({ object, view }) {
      const { namespace, annotations = {} } = object.metadata;
      const isGone = view
        .read(serviceAccounts, namespace, annotations['kubernetes.io/service-account.name'])
        .some(
          (one) =>
            !one ||
            one.metadata.uid !== (annotations['kubernetes.io/service-account.uid'] ?? one.metadata.uid),
        );
      return isGone ? undefined : `deleted ${objectLabel(object)}`;
    },
  }),
];
