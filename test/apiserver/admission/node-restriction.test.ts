import { describe, expect, it } from 'vitest';

import { nodes } from '../../../src/api/kinds/nodes.ts';
import { pods } from '../../../src/api/kinds/pods.ts';
import type { ApiObject } from '../../../src/api/types/meta.ts';
import type { AdmissionContext } from '../../../src/apiserver/admission/plugin.ts';
import type { AdmissionRequest, ObjectRequest } from '../../../src/apiserver/admission/attributes.ts';
import { nodeRestriction } from '../../../src/apiserver/admission/node-restriction.ts';
import { userOf } from '../../../src/apiserver/authentication/user.ts';

const kubelet = userOf('system:node:a', ['system:nodes']);
const node = (labels: Readonly<Record<string, string>>, taints: readonly object[] = []): ApiObject =>
  ({ metadata: { name: 'a', labels }, spec: { taints } }) as unknown as ApiObject;

async function admit(request: Partial<AdmissionRequest>): Promise<string> {
  const whole = {
    operation: 'UPDATE',
    resource: nodes,
    subresource: '',
    name: 'a',
    user: kubelet,
    ...request,
  };
  const plugin = nodeRestriction({ objects: { find: async () => undefined } } as unknown as AdmissionContext);
  if (!plugin.handles(whole as AdmissionRequest)) return 'not handled';
  try {
    if (request.object !== undefined) await plugin.mutate!(whole as ObjectRequest);
    await plugin.validate!(whole as AdmissionRequest);
    return '';
  } catch (error) {
    return (error as Error).message;
  }
}

describe('NodeRestriction', () => {
  it('limits a kubelet to its own node, and rejects restricted labels and taints', async () => {
    const old = node({});
    expect(await admit({ object: node({ 'kubernetes.io/os': 'linux', own: 'x' }), old })).toBe('');
    expect(await admit({ object: node({}), old, name: 'b' })).toBe(
      'nodes "b" is forbidden: node "a" is not allowed to modify node "b"',
    );
    expect(await admit({ object: node({ 'node-restriction.kubernetes.io/x': 'y' }), old })).toContain(
      'is not allowed to modify labels: node-restriction.kubernetes.io/x',
    );
    expect(await admit({ object: node({}, [{ key: 'k', effect: 'NoSchedule' }]), old })).toContain(
      'is not allowed to modify taints',
    );
  });

  it('does not let a kubelet set its configSource', async () => {
    const object = { ...node({}), spec: { configSource: { configMap: { name: 'c' } } } } as ApiObject;
    expect(await admit({ operation: 'CREATE', object })).toContain('create pods with a non-nil configSource');
    expect(await admit({ object, old: node({}) })).toContain('update configSource to a new non-nil');
    expect(await admit({ object, old: object })).toBe('');
  });

  it('returns NotFound if a kubelet evicts a missing pod', async () => {
    const eviction = { operation: 'CREATE', resource: pods, subresource: 'eviction', name: 'gone' } as const;
    expect(await admit(eviction)).toBe('pod "gone" not found');
  });

  it('does not apply to other users', async () => {
    expect(await admit({ user: userOf('admin', ['system:masters']) })).toBe('not handled');
  });
});
