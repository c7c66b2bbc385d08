import { expect, it } from 'vitest';

import { checkUnsupportedFeatures, describeUnappliedFields } from '../../../src/kubelet/pod/unsupported.ts';
import { refusalsOf } from '../../api/support/refused.ts';
import { withSimulatedKubelet } from '../kubelet-fixture.ts';
import { podOf } from '../objects.ts';

it('either blocks the pod or reports the field, for every refused field', () => {
  for (const { path, spec, blocks } of refusalsOf('Pod')) {
    const named = expect.stringContaining(`${path}: `);
    expect([
      checkUnsupportedFeatures({ spec }),
      describeUnappliedFields({ metadata: {}, spec }, true),
    ]).toEqual(blocks ? [named, undefined] : [undefined, named]);
  }
});

it('reports what only some runtimes do not apply', () => {
  const container = { lifecycle: { stopSignal: 'SIGQUIT' }, resources: { limits: { cpu: '1' } } };
  const pod = podOf({ container });
  expect(describeUnappliedFields(pod, true)).toBeUndefined();
  expect(describeUnappliedFields(pod, false)).toContain('stopSignal: ignored');
  expect(describeUnappliedFields(pod, true, ['resources'])).toContain('limits: not fully enforced');
});

const mounting = (source: object) => ({
  spec: { volumes: [{ name: 'v', ...source }] },
  container: { volumeMounts: [{ name: 'v', mountPath: '/v' }] },
});

it.each([
  [
    'Failed',
    'the policy Strict',
    'Pending',
    { spec: { securityContext: { supplementalGroupsPolicy: 'Strict' } } },
  ],
  ['FailedCreatePodSandBox', 'hostUsers: false', 'Pending', { spec: { hostUsers: false } }],
  [
    'UnsupportedField',
    'SELinux',
    'Running',
    { spec: { securityContext: { seLinuxOptions: { level: 's0' } } } },
  ],
  [
    'Failed',
    'AppArmor',
    'Pending',
    { container: { securityContext: { appArmorProfile: { type: 'RuntimeDefault' } } } },
  ],
  ['FailedMount', 'volumes of type iscsi', 'Pending', mounting({ iscsi: {} })],
  ['UnsupportedField', 'iscsi volumes', 'Pending', mounting({ iscsi: {} })],
  [
    'UnsupportedField',
    'the pod resources API',
    'Pending',
    mounting({ hostPath: { path: '/var/lib/kubelet/pod-resources', type: 'Directory' } }),
  ],
  [
    'UnsupportedField',
    'plain processes',
    'Running',
    { container: { securityContext: { privileged: true } } },
  ],
  ...Object.entries({
    'runAsUser: 7': { runAsUser: 7 },
    'runAsGroup: 7': { runAsGroup: 7 },
    runAsNonRoot: { runAsNonRoot: true },
    readOnlyRootFilesystem: { readOnlyRootFilesystem: true },
    allowPrivilegeEscalation: { allowPrivilegeEscalation: false },
    'capabilities.drop': { capabilities: { drop: ['ALL'] } },
    'the seccomp profile RuntimeDefault': { seccompProfile: { type: 'RuntimeDefault' } },
  }).map(([text, securityContext]) => ['Failed', text, 'Pending', { container: { securityContext } }]),
])('records the event %s about %s, and the pod is %s', (reason, text, phase, pod) =>
  withSimulatedKubelet(async ({ api, apply, status, world }) => {
    apply('web', { does: 'run' }, pod);
    await world.platform.clock.sleep(2_000);
    expect(api.list('events')).toContainEqual(
      expect.objectContaining({ type: 'Warning', reason, message: expect.stringContaining(text) }),
    );
    expect(status('web')?.phase).toBe(phase);
  }),
);
