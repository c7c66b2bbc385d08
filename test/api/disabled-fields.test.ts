import { describe, expect, it } from 'vitest';

import { withoutDisabledFields } from '../../src/api/kinds/disabled-fields.ts';
import { structNamed } from '../../src/api/schema/library.ts';

const deployment = structNamed('apps/v1.Deployment');
const projecting = (...sources: readonly object[]) => ({
  spec: { template: { spec: { volumes: [{ name: 'a' }, { name: 'b', projected: { sources } }] } } },
});
const [secret, bundle, certificate] = [{ secret: {} }, { clusterTrustBundle: {} }, { podCertificate: {} }];

describe('fields of disabled features', () => {
  it('are dropped wherever their type occurs', () => {
    expect(withoutDisabledFields(projecting(secret, bundle), deployment)).toStrictEqual(
      projecting(secret, {}),
    );
  });

  it('are retained individually if the old object uses them', () => {
    const kept = withoutDisabledFields(projecting(certificate, bundle), deployment, projecting(bundle));
    expect(kept).toStrictEqual(projecting({}, bundle));
  });
});
