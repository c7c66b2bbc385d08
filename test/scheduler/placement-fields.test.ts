import { describe, expect, it } from 'vitest';

import { structNamed } from '../../src/api/schema/library.ts';
import { findUnmodelledFields, placementFields } from '../../src/scheduler/state/placement-fields.ts';

const inTreeDisks = `gcePersistentDisk awsElasticBlockStore iscsi rbd flexVolume cinder flocker fc vsphereVolume azureDisk
  photonPersistentDisk portworxVolume scaleIO storageos hostPath`;
/** The fields that keep a pod on its node, whatever their value. A new field of the schema needs a decision. */
const unmodelled = {
  'v1.PodSpec': 'resourceClaims schedulingGroup',
  'v1.Container': 'restartPolicyRules',
  'v1.ResourceRequirements': 'claims',
  'v1.Volume': `${inTreeDisks} ephemeral`,
  'v1.PersistentVolumeSpec': inTreeDisks,
};

describe('the fields of placement', () => {
  it.each(Object.entries(placementFields))('classify each field of %s once', (type, classes) => {
    const { modelled, irrelevant, usual = {} } = classes;
    const words = [modelled, irrelevant, unmodelled[type]].flatMap((text) => text?.split(/\s+/) ?? []);
    const inSchema = structNamed(type).fields.map(({ name }) => name);
    expect([...words, ...Object.keys(usual)].toSorted()).toEqual(inSchema.toSorted());
  });

  it.each([
    [{ schedulerName: 'default-scheduler', hostUsers: true, resourceClaims: [], securityContext: {} }, []],
    [{ schedulerName: 'volcano', hostUsers: false }, ['spec.schedulerName', 'spec.hostUsers']],
    [{ volumes: [{ name: 'a', emptyDir: {} }, { hostPath: { path: '/a' } }] }, ['spec.volumes.hostPath']],
    [
      { initContainers: [{ resources: { claims: [{ name: 'gpu' }] } }] },
      ['spec.initContainers.resources.claims'],
    ],
    [{ securityContext: { sysctls: [{ name: 'net.ipv4.tcp_syncookies' }] } }, []],
    [{ securityContext: { sysctls: [{ name: 'net.core.somaxconn' }] } }, ['spec.securityContext.sysctls']],
    [{ ofNextYear: 1 }, ['spec.ofNextYear']],
  ])('in %j are not modelled: %j', (spec, fields) => {
    expect(findUnmodelledFields('Pod', { metadata: {}, spec })).toEqual(fields);
  });
});
