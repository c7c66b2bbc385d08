import { describe } from 'vitest';

import { flowSchemas } from '../../../src/api/kinds/flowschemas.ts';
import { priorityLevelConfigurations } from '../../../src/api/kinds/prioritylevelconfigurations.ts';
import { runtimeClasses } from '../../../src/api/kinds/runtimeclasses.ts';
import { flowControlObjects } from '../../../src/apiserver/flow-control/default-objects.ts';
import { testKind } from './kind-cases.ts';
import type { Snippet } from './kind-cases.ts';

describe('flow schemas', () => {
  const subject = { kind: 'User', user: { name: 'u' } };
  const resource = { verbs: ['get'], apiGroups: ['*'], resources: ['*'], namespaces: ['*'] };
  const schema = (rule: Snippet): Snippet => ({
    spec: {
      priorityLevelConfiguration: { name: 'l' },
      rules: [{ subjects: [subject], resourceRules: [resource], ...rule }],
    },
  });
  testKind(flowSchemas, {
    accepts: [schema({}), schema({ nonResourceRules: [{ verbs: ['*'], nonResourceURLs: ['/healthz/*'] }] })],
    rejects: [
      [
        { spec: { matchingPrecedence: 1, distinguisherMethod: { type: 'ByMood' } } },
        "spec.matchingPrecedence: Invalid value: 1: only the schema named 'exempt' may have matchingPrecedence 1",
        'spec.distinguisherMethod.type: Unsupported value: {"Type":"ByMood"}: supported values: "ByNamespace", "ByUser"',
        'spec.priorityLevelConfiguration.name: Required value: must reference a priority level',
      ],
      [
        schema({ subjects: [{ kind: 'Group', user: {} }], resourceRules: [{ ...resource, verbs: ['eat'] }] }),
        "spec.rules[0].subjects[0].group: Required value: group is required when subject kind is 'Group'",
        "spec.rules[0].subjects[0].user: Forbidden: user is forbidden when subject kind is not 'User'",
        'spec.rules[0].resourceRules[0].verbs: Unsupported value: ["eat"]: supported values: "create", "delete", "deletecollection", "get", "list", "patch", "proxy", "update", "watch"',
      ],
      [
        schema({ nonResourceRules: [{ verbs: ['get'], nonResourceURLs: ['a', '/a*', '/*/b'] }] }),
        'spec.rules[0].nonResourceRules[0].nonResourceURLs[0]: Invalid value: "a": must start with slash',
        'spec.rules[0].nonResourceRules[0].nonResourceURLs[1]: Invalid value: "/a*": wildcard can only do suffix matching',
        'spec.rules[0].nonResourceRules[0].nonResourceURLs[2]: Invalid value: "/*/b": wildcard can only do suffix matching',
      ],
      [
        { ...schema({}), metadata: { name: 'catch-all' } },
        'spec: Invalid value: {"PriorityLevelConfiguration":{"Name":"l"},...',
      ],
    ],
    rows: [[schema({}), ['x', 'l', 1000, '<none>', '60s', '?']]],
  });
});

describe('priority levels', () => {
  const limited = (limitResponse: Snippet, more: Snippet = {}): Snippet => ({
    spec: { type: 'Limited', limited: { limitResponse, ...more } },
  });
  testKind(priorityLevelConfigurations, {
    accepts: [limited({ type: 'Reject' }), limited({ type: 'Queue', queuing: {} })],
    rejects: [
      [{ spec: {} }, 'spec.type: Required value'],
      [
        { spec: { type: 'Exempt' } },
        "spec.type: Invalid value: \"Exempt\": must be 'Exempt' if and only if `name` is 'exempt'",
      ],
      [
        limited({ type: 'Queue', queuing: { queues: 4 } }, { lendablePercent: 101 }),
        'spec.limited.limitResponse.queuing.handSize: Invalid value: 8: should not be greater than queues (4)',
        'spec.limited.lendablePercent: Invalid value: 101: must be between 0 and 100, inclusive',
      ],
      [
        limited({ type: 'Queue', queuing: { queues: 1024 } }),
        'spec.limited.limitResponse.queuing.handSize: Invalid value: 8: required entropy bits of deckSize 1024 and handSize 8 should not be greater than 60',
      ],
    ],
    rows: [
      [limited({ type: 'Queue', queuing: {} }), ['x', 'Limited', 30, 64, 8, 50, '60s']],
      [limited({ type: 'Reject' }), ['x', 'Limited', 30, '<none>', '<none>', '<none>', '60s']],
    ],
  });
});

describe('runtime classes', () => {
  testKind(runtimeClasses, {
    accepts: [{ handler: 'runc', overhead: { podFixed: { cpu: '100m' } } }],
    rejects: [
      [{}, 'handler: Required value'],
      [
        { handler: 'A', scheduling: { tolerations: [{ operator: 'Exists', value: 'a' }] } },
        'handler: Invalid value: "A": a lowercase RFC 1123 label ...',
        'scheduling.tolerations.tolerations[0].operator: Invalid value: "a": value must be empty when `operator` is \'Exists\'',
      ],
    ],
    changes: [[{ handler: 'a' }, { handler: 'b' }, 'handler: Invalid value: "b": field is immutable']],
    rows: [[{ handler: 'runc' }, ['x', 'runc', '60s']]],
  });
});

describe('bootstrap objects', () => {
  for (const resource of [flowSchemas, priorityLevelConfigurations]) {
    const objects = flowControlObjects.filter(({ place }) => place.resource === resource.resource);
    testKind(resource, { accepts: objects.map(({ metadata, fields }) => ({ metadata, ...fields })) });
  }
});
