import { expect, it } from 'vitest';

import { encodeUtf8 } from '../../../src/base/bytes.ts';
import { checkUnsupportedFeatures, describeUnappliedFields } from '../../../src/kubelet/pod/unsupported.ts';
import { refusalsOf } from '../../api/support/refused.ts';
import { writeFileAtomically } from '../../../src/kubelet/runtime/files.ts';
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

it.each([
  ['1', { seLinuxOptions: { level: 's0:c1,c2' } }, 'CreateContainerConfigError'],
  ['1', { seLinuxOptions: { type: 'spc_t', level: 's0' } }, undefined],
  ['1', { seLinuxOptions: { level: 's0:c1,c2' }, privileged: true }, undefined],
  ['1', { seLinuxOptions: {} }, undefined],
  ['0', { seLinuxOptions: { level: 's0:c1,c2' } }, undefined],
])('with the SELinux mode %s, a container with %j waits with %s', (mode, securityContext, reason) =>
  withSimulatedKubelet(async ({ apply, container, world: { platform } }) => {
    await platform.disk.makeDirectory('/sys/fs/selinux');
    await writeFileAtomically(platform.disk, '/sys/fs/selinux', 'enforce', encodeUtf8(mode));
    apply('web', { does: 'run' }, { container: { securityContext } });
    await platform.clock.sleep(2_000);
    expect(container('web').state).toMatchObject(
      reason ? { waiting: { reason, message: expect.stringContaining('seLinuxOptions') } } : { running: {} },
    );
  }),
);

it('reports the unapplied fields of an ephemeral container that is added later', () =>
  withSimulatedKubelet(async ({ api, apply, container, until, world }) => {
    apply('web', { does: 'run' });
    await until('running', () => container('web')?.ready);
    const pod = structuredClone(api.get('pods', 'web', 'default'));
    const securityContext = { seLinuxOptions: { level: 's0' } };
    pod.spec.ephemeralContainers = [{ ...pod.spec.containers[0], name: 'debug', securityContext }];
    api.put('pods', pod);
    await world.platform.clock.sleep(2_000);
    expect(api.list('events').filter(({ reason }) => reason === 'UnsupportedField')).toMatchObject([
      { message: expect.stringMatching(/ephemeralContainers.*seLinuxOptions/) },
    ]);
  }));
