import { formatTime } from '../../../../src/api/formats/time.ts';
import { bootstrapTokenType } from '../../../../src/api/tokens/bootstrap-token.ts';
import { configMaps, ipAddresses, jobs, secrets, serviceCidrs } from '../../../../src/client/resources.ts';
import { ttlAfterFinished } from '../../../../src/controllers/housekeeping/ttl-after-finished.ts';
import { bootstrapSigner } from '../../../../src/controllers/identity/bootstrap-signer.ts';
import { tokenCleaner } from '../../../../src/controllers/identity/token-cleaner.ts';
import { serviceCidr } from '../../../../src/controllers/network/service-cidr.ts';
import { worldStartMillis } from '../../../engine/core/clock.ts';
import { populate, type Population } from '../objects/population.ts';
import { defineReconciler } from '../reconcilers/reconciler.ts';

const parentRef = { resource: 'services', namespace: 'default', name: 'web' };
const ends = [[], ['FailureTarget'], ['FailureTarget', 'Failed'], ['SuccessCriteriaMet', 'Complete']];
const tokens = ['aaaaaa', 'bbbbbb'].map((id) => `kube-system/bootstrap-token-${id}`);
const cidrs = ['10.43.0.0/24', '10.43.0.0/23', '10.43.1.0/24', 'fd00::/112'];

/** The controllers that remove finished Jobs, bootstrap tokens with their signatures, and ServiceCIDRs. */
export const expiryComponent = defineReconciler({
  name: 'expiry',
  weight: 0.5,
  writes: [jobs, secrets, configMaps, serviceCidrs],
  reads: [ipAddresses],
  users(random, plan) {
    const job = (_name: string, at: number) => {
      const [time, types] = [formatTime(worldStartMillis + at), random.pick(ends)];
      const conditions = types.map((type) => ({ type, status: 'True', lastTransitionTime: time }));
      return {
        status: { startTime: time, conditions, ...(types.includes('Complete') && { completionTime: time }) },
      };
    };
    const token = (name: string, at: number) => ({
      type: bootstrapTokenType,
      stringData: {
        'token-id': name.slice(-6),
        'token-secret': `${at}`.padStart(16, '0'),
        'usage-bootstrap-signing': `${random.chance(0.8)}`,
        expiration: random.chance(0.4) ? '' : formatTime(worldStartMillis + at + random.integer(60_000)),
      },
    });
    const info = () => ({ data: { kubeconfig: random.pick(['old', 'new']) } });
    const populations = random.pick<Population[]>([
      [
        {
          ref: jobs,
          names: ['j', 'k'],
          base: job,
          focus: ['spec.ttlSecondsAfterFinished'],
          edits: ['status'],
        },
      ],
      [
        { ref: secrets, names: tokens, base: token, edits: ['stringData.expiration'] },
        { ref: configMaps, names: ['kube-public/cluster-info'], base: info, edits: ['data'] },
      ],
      [
        { ref: serviceCidrs, names: ['r', 's'], values: { cidrs } },
        { ref: ipAddresses, names: ['10.43.0.1', 'fd00::1'], base: () => ({ spec: { parentRef } }) },
      ],
    ]);
    return populations.flatMap((one) => populate(plan, one));
  },
  setUp: () => ({
    controllers: [ttlAfterFinished, tokenCleaner, bootstrapSigner, serviceCidr],
    waitMillis: () => 10_000,
  }),
});
