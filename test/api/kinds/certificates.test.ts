import { describe, expect, it } from 'vitest';

import { fieldErrorText } from '../../../src/api/validation/field-error.ts';
import { certificateSigningRequests } from '../../../src/api/kinds/certificatesigningrequests.ts';
import type { ApiObject } from '../../../src/api/types/meta.ts';
import { must } from '../../../src/base/assert.ts';
import { testKind, created } from './kind-cases.ts';

const request = btoa('-----BEGIN CERTIFICATE REQUEST-----\nMAA=\n-----END CERTIFICATE REQUEST-----\n');
const spec = { request, signerName: 'ex.io/signer', usages: ['client auth'] };

describe('certificate signing requests', () => {
  testKind(certificateSigningRequests, {
    accepts: [{ spec }, { metadata: { name: 'Any Name' }, spec: { ...spec, username: 'me' } }],
    rejects: [
      [
        {
          spec: {
            request: 'aGVsbG8=',
            usages: ['signing', 'signing'],
            signerName: 'Bad/a',
            expirationSeconds: 5,
          },
        },
        'spec.request: Invalid value: "aGVsbG8=": PEM block type must be CERTIFICATE REQUEST',
        'spec.usages[1]: Duplicate value: "signing"',
        'spec.signerName: Invalid value: "Bad": validating label "Bad": a lowercase ...',
        'spec.signerName: Invalid value: "Bad": should be a domain with at least two segments separated by dots',
        'spec.expirationSeconds: Invalid value: 5: may not specify a duration less than 600 seconds (10 minutes)',
      ],
    ],
    changes: [[{ spec }, { spec: { ...spec, signerName: 'other.io/x' } }]],
    rows: [[{ spec }, ['x', '60s', 'ex.io/signer', '', '<none>', 'Pending']]],
  });

  const context = { nowMillis: Date.parse('2026-01-02T00:00:00Z') };
  const { strategy } = certificateSigningRequests;
  const pending = created(certificateSigningRequests, { spec });
  const withStatus = (object: ApiObject, status: object): ApiObject => ({ ...object, status }) as ApiObject;
  const decide = (object: ApiObject, ...types: readonly string[]) => {
    const conditions = types.map((type) => ({ type, status: 'True' }));
    const next = withStatus(object, { conditions, certificate: 'bm8=' });
    return must(strategy.updatePart)('approval', next, object, context);
  };

  it('record the authenticated user, ignoring the one in the request', () => {
    const user = { name: 'eve', uid: 'u', groups: ['g'], extra: {} };
    const given = { ...pending, spec: { ...spec, username: 'root', groups: ['system:masters'] } };
    const object = strategy.prepareForCreate(given as ApiObject, { ...context, user });
    expect(object).toMatchObject({ spec: { username: 'eve', uid: 'u', groups: ['g'] }, status: {} });
  });

  it('are approved or denied only once, through the approval subresource', () => {
    const approved = decide(pending, 'Approved');
    expect(approved.problems).toEqual([]);
    const time = '2026-01-02T00:00:00Z';
    const condition = { type: 'Approved', status: 'True', lastUpdateTime: time, lastTransitionTime: time };
    expect(approved.object).toHaveProperty('status', { conditions: [condition] });
    expect(decide(approved.object, 'Denied').problems.map(fieldErrorText)).toEqual([
      'status.conditions: Forbidden: updates may not remove a condition of type "Approved"',
    ]);
    expect(decide(pending, 'Denied', 'Approved').problems.map(fieldErrorText)).toEqual([
      'status.conditions: Invalid value: "Approved": Approved and Denied conditions are mutually exclusive',
    ]);
  });

  it('validate the certificate in a status update, which cannot approve them', () => {
    const next = withStatus(pending, {
      conditions: [{ type: 'Approved', status: 'True' }],
      certificate: btoa('-----BEGIN KEY-----\nMAA=\n-----END KEY-----\n'),
    });
    const updated = must(strategy.prepareForStatusUpdate)(next, pending, context);
    expect(must(strategy.validateStatusUpdate)(updated, pending).map(fieldErrorText)).toEqual([
      'status.conditions: Forbidden: updates may not add a condition of type "Approved"',
      'status.certificate: Invalid value: "<certificate data>": only CERTIFICATE PEM blocks are allowed, found "KEY"',
    ]);
  });
});
