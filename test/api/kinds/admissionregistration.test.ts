import { describe } from 'vitest';

import {
  mutatingPolicyBindings,
  validatingPolicyBindings,
} from '../../../src/api/kinds/admissionpolicybindings.ts';
import { mutatingPolicies } from '../../../src/api/kinds/mutatingadmissionpolicies.ts';
import { validatingPolicies } from '../../../src/api/kinds/validatingadmissionpolicies.ts';
import { mutatingWebhooks, validatingWebhooks } from '../../../src/api/kinds/webhookconfigurations.ts';
import { testKind } from './kind-cases.ts';
import type { Snippet } from './kind-cases.ts';

const rule = { apiGroups: [''], apiVersions: ['v1'], operations: ['CREATE'], resources: ['pods'] };

describe('webhooks', () => {
  const hook = {
    name: 'a.ex.io',
    sideEffects: 'None',
    admissionReviewVersions: ['v1'],
    clientConfig: { url: 'https://a.b/c' },
  };
  const withHook = (change: Snippet): Snippet => ({ webhooks: [{ ...hook, ...change }] });
  testKind(validatingWebhooks, {
    accepts: [
      {},
      withHook({ rules: [rule] }),
      withHook({ matchConditions: [{ name: 'a', expression: 'true' }] }),
    ],
    rejects: [
      [
        withHook({ name: 'a', sideEffects: undefined, admissionReviewVersions: ['v9'] }),
        'webhooks[0].name: Invalid value: "a": should be a domain with at least three segments separated by dots',
        'webhooks[0].sideEffects: Required value: must specify one of None, NoneOnDryRun',
        'webhooks[0].admissionReviewVersions: Invalid value: ["v9"]: must include at least one of v1, v1beta1',
      ],
      [
        withHook({
          rules: [{ ...rule, operations: ['*', 'CREATE'], resources: ['pods/*', 'pods/status', ''] }],
        }),
        'webhooks[0].rules[0].operations: Invalid value: ["*","CREATE"]: if \'*\' is present, must not specify other operations',
        'webhooks[0].rules[0].resources[1]: Invalid value: "pods/status": if \'pods/*\' is present, must not specify pods/status',
        'webhooks[0].rules[0].resources[2]: Required value',
      ],
      [
        withHook({ clientConfig: { url: 'http://u@a?b#c' }, timeoutSeconds: 31 }),
        'webhooks[0].timeoutSeconds: Invalid value: 31: the timeout value must be between 1 and 30 seconds',
        'webhooks[0].clientConfig.url: Invalid value: "http": \'https\' is the only allowed URL scheme; desired format: https://host[/path]',
        'webhooks[0].clientConfig.url: Invalid value: "u": user information is not permitted in the URL',
        'webhooks[0].clientConfig.url: Invalid value: "c": fragments are not permitted in the URL',
        'webhooks[0].clientConfig.url: Invalid value: "b": query parameters are not permitted in the URL',
      ],
      [
        withHook({ clientConfig: { service: { name: 's', path: '/a//b' } } }),
        'webhooks[0].clientConfig.service.namespace: Required value',
        'webhooks[0].clientConfig.service.path: Invalid value: "/a//b": segment[1] may not be empty',
      ],
      [
        withHook({
          matchConditions: [
            { name: 'a', expression: '1' },
            { name: 'a', expression: 'nobody.x' },
          ],
        }),
        'webhooks[0].matchConditions[0].expression: Invalid value: "1": must evaluate to bool but got int',
        'webhooks[0].matchConditions[1].expression: Invalid value: "nobody.x": compilation failed: ERROR: <input>:1:1: undeclared reference...',
        'webhooks[0].matchConditions[1].name: Duplicate value: "a"',
      ],
    ],
    rows: [[withHook({}), ['x', 1, '60s']]],
  });
  testKind(mutatingWebhooks, {
    rejects: [
      [
        withHook({ reinvocationPolicy: 'Often' }),
        'webhooks[0].reinvocationPolicy: Unsupported value: "Often": supported values: "IfNeeded", "Never"',
      ],
    ],
    defaults: [[withHook({}), { webhooks: [{ reinvocationPolicy: 'Never', failurePolicy: 'Fail' }] }]],
  });
});

describe('policies', () => {
  const policy = (change: Snippet): Snippet => ({
    spec: { matchConstraints: { resourceRules: [rule] }, validations: [{ expression: 'true' }], ...change },
  });
  testKind(validatingPolicies, {
    accepts: [
      policy({
        variables: [{ name: 'n', expression: 'size(object.data)' }],
        validations: [
          {
            expression: "variables.n < 2 && request.operation == 'CREATE'",
            messageExpression: 'string(variables.n)',
          },
        ],
      }),
      policy({
        paramKind: { apiVersion: 'v1', kind: 'ConfigMap' },
        validations: [{ expression: 'params == null' }],
      }),
    ],
    rejects: [
      [policy({ matchConstraints: null }), 'spec.matchConstraints: Required value'],
      [
        policy({ validations: [] }),
        'spec.validations: Required value: validations or auditAnnotations must contain at least one item',
        'spec.auditAnnotations: Required value: validations or auditAnnotations must contain at least one item',
      ],
      [
        policy({ validations: [{ expression: 'params == null', message: 'a\nb', reason: 'Mood' }] }),
        'spec.validations[0].expression: Invalid value: "params == null": compilation failed: ...',
        'spec.validations[0].message: Invalid value: "a\\nb": must not contain line breaks',
        'spec.validations[0].reason: Unsupported value: "Mood": supported values: "Forbidden", "Invalid", "RequestEntityTooLarge"',
      ],
    ],
    defaults: [
      [
        policy({}),
        {
          spec: {
            failurePolicy: 'Fail',
            matchConstraints: { matchPolicy: 'Equivalent', namespaceSelector: {}, objectSelector: {} },
          },
          status: {},
        },
      ],
    ],
    rows: [[policy({ paramKind: { apiVersion: 'v1', kind: 'ConfigMap' } }), ['x', 1, 'v1/ConfigMap', '60s']]],
  });
  const mutation = {
    patchType: 'JSONPatch',
    jsonPatch: { expression: "[JSONPatch{op: 'remove', path: '/a'}]" },
  };
  const mutating = (change: Snippet): Snippet => policy({ reinvocationPolicy: 'Never', mutations: [change] });
  const patching = (expression: string): Snippet =>
    mutating({ patchType: 'JSONPatch', jsonPatch: { expression } });
  const applying = (expression: string): Snippet =>
    mutating({ patchType: 'ApplyConfiguration', applyConfiguration: { expression } });
  testKind(mutatingPolicies, {
    accepts: [applying("Object{spec: Object.spec{a: jsonpatch.escapeKey('/')}}")],
    rejects: [
      [
        patching('[]'),
        'spec.mutations[0].jsonPatch.expression: Invalid value: "[]": must evaluate to list(JSONPatch) but got list(dyn)',
      ],
      [
        patching('[JSONPatch{op: 1}]'),
        `spec.mutations[0].jsonPatch.expression: Invalid value: "[JSONPatch{op: 1}]": compilation failed: ERROR: <input>:1:14: expected type of field 'op' is 'string'...`,
      ],
      [
        applying('object'),
        'spec.mutations[0].applyConfiguration.expression: Invalid value: "object": must evaluate to Object but got dyn',
      ],
      [
        applying('Foo{}'),
        `spec.mutations[0].applyConfiguration.expression: Invalid value: "Foo{}": compilation failed: ERROR: <input>:1:4: undeclared reference to 'Foo'...`,
      ],
    ],
  });
  testKind(mutatingPolicies, {
    accepts: [policy({ reinvocationPolicy: 'Never', mutations: [mutation] })],
    rejects: [
      [
        {
          spec: {
            matchConstraints: { resourceRules: [{ ...rule, operations: ['DELETE'] }] },
            mutations: [{ ...mutation, applyConfiguration: {} }, { patchType: 'JSONPatch' }, {}],
          },
        },
        'spec.matchConstraints.resourceRules.operations: Unsupported value: "DELETE": supported values: "*", "CONNECT", "CREATE", "UPDATE"',
        'spec.mutations[0].applyConfiguration: Invalid value: "{applyConfiguration}": must not be specified when patchType is JSONPatch',
        'spec.mutations[1].jsonPatch: Required value: must be specified when patchType is JSONPatch',
        'spec.mutations[2].patchType: Required value',
        'spec.reinvocationPolicy: Required value',
      ],
    ],
  });
  testKind(validatingPolicyBindings, {
    accepts: [{ spec: { policyName: 'p', validationActions: ['Deny', 'Audit'] } }],
    rejects: [
      [
        { spec: { paramRef: {}, validationActions: ['Deny', 'Warn'] } },
        'spec.policyName: Required value',
        'spec.paramRef: Required value: one of name or selector must be specified',
        'spec.paramRef.parameterNotFoundAction: Required value',
        'spec.validationActions: Invalid value: ["Deny","Warn"]: must not contain both ...',
      ],
    ],
    rows: [[{ spec: { policyName: 'p', paramRef: { name: 'a' } } }, ['x', 'p', '*/a', '60s']]],
  });
  testKind(mutatingPolicyBindings, { accepts: [{ spec: { policyName: 'p' } }] });
});
