import { afterAll, beforeAll, describe, expect, it } from 'vitest';

import { mutationsOf, nearMutationsOf } from '../../api/specimens/mutations.ts';
import { specimens, specimensWithStatus } from '../../api/specimens/specimens.ts';
import { ApiServerProcess } from '../../e2e/apiserver-process.ts';
import { requires } from '../../requirements.ts';
import { compare, type Difference } from './comparison.ts';
import { unexplained } from '../known-differences.ts';

/** Feature gates that are off in 1.34 and always on in drydock. */
const features =
  `ContainerRestartRules DRAConsumableCapacity DRADeviceBindingConditions DRADeviceTaints DRAExtendedResource
  DRAPartitionableDevices DeploymentReplicaSetTerminatingReplicas EnvFiles HPAConfigurableTolerance HostnameOverride ImageVolume
  MutableCSINodeAllocatableCount RelaxedServiceNameValidation ResourceHealthStatus StrictIPCIDRValidation`.split(
    /\s+/,
  );

const differs = ({ real, ours }: Difference): boolean => real.length + ours.length > 0;

describe('a real kube-apiserver answers the same', requires('kubernetes'), () => {
  let real: ApiServerProcess;
  let ours: ApiServerProcess;
  const counts = { asked: 0, equal: 0, opposite: 0 };

  beforeAll(async () => {
    // With these plugins, a response would depend on when a cache observes an earlier specimen.
    const flags = ['--disable-admission-plugins=ServiceAccount,ResourceQuota,LimitRanger'];
    const gates = `--feature-gates=${features.map((name) => `${name}=true`).join(',')}`;
    ours = await ApiServerProcess.start({ flags });
    real = await ApiServerProcess.start({ flavour: 'kubernetes', flags: [...flags, gates] });
  }, 150_000);

  afterAll(async () => {
    console.log(
      `${counts.asked} questions: ${counts.equal} equal answers; ${counts.opposite} times only one of the servers refused`,
    );
    await Promise.all([real?.close(), ours?.close()]);
  }, 90_000);

  it.each([...specimens, ...specimensWithStatus])(
    'to mutations of $name',
    { timeout: 900_000 },
    async (specimen) => {
      const found: Difference[] = [];
      const mutate = specimensWithStatus.includes(specimen) ? nearMutationsOf : mutationsOf;
      const mutations = mutate(specimen.object, specimen.resource.schema);
      for await (const difference of compare(real, ours, specimen, mutations)) {
        counts.asked++;
        if (differs(difference)) found.push(unexplained(difference));
        else counts.equal++;
        if ([...difference.real, ...difference.ours].includes('accepted')) counts.opposite++;
      }
      expect(found.filter(differs)).toEqual([]);
    },
  );
});
