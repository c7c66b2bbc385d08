import { describe, expect, it } from 'vitest';

import type { Toleration } from '../../../src/api/types/node.ts';
import type { Pod } from '../../../src/api/types/pod.ts';
import type { AdmissionContext } from '../../../src/apiserver/admission/plugin.ts';
import type { ObjectRequest } from '../../../src/apiserver/admission/attributes.ts';
import { defaultTolerationSeconds } from '../../../src/apiserver/admission/default-toleration-seconds.ts';

function admitted(tolerations?: readonly Toleration[]): readonly Toleration[] | undefined {
  const pod = {
    spec: { containers: [], ...(tolerations === undefined ? {} : { tolerations }) },
  } as unknown as Pod;
  const admit = defaultTolerationSeconds({} as AdmissionContext).mutate!;
  return (admit({ object: pod } as unknown as ObjectRequest) as Pod).spec.tolerations;
}

const fiveMinutes = (key: string): Toleration => ({
  key,
  operator: 'Exists',
  effect: 'NoExecute',
  tolerationSeconds: 300,
});
const notReady = fiveMinutes('node.kubernetes.io/not-ready');
const unreachable = fiveMinutes('node.kubernetes.io/unreachable');

describe('DefaultTolerationSeconds', () => {
  it('adds five-minute tolerations for not-ready and unreachable nodes', () => {
    expect(admitted()).toEqual([notReady, unreachable]);
  });

  it('adds only the tolerations that the pod lacks', () => {
    const own: Toleration = {
      key: notReady.key!,
      operator: 'Exists',
      effect: 'NoExecute',
      tolerationSeconds: 7,
    };
    expect(admitted([own])).toEqual([own, unreachable]);
    const other: Toleration = { key: notReady.key!, operator: 'Exists', effect: 'NoSchedule' };
    expect(admitted([other])).toEqual([other, notReady, unreachable]);
  });

  it('does not change a pod that tolerates everything', () => {
    const all: Toleration = { operator: 'Exists' };
    expect(admitted([all])).toEqual([all]);
  });
});
