import type { ClusterModel } from '../../cluster/cluster-model.ts';
import { AllWriteRules } from '../rules/registry.ts';
import { ApiAdmission } from './api/api-admission.ts';
import { ApiAuthorization } from './api/api-authorization.ts';
import { FieldOwnership } from './api/field-ownership.ts';
import { CachesMatch } from './cluster/caches-match.ts';
import { ContainerRules } from './cluster/container-rules.ts';
import { DnsRecords } from './cluster/dns-records.ts';
import { InformerRules } from './cluster/informer-rules.ts';
import { LeaderLeases } from './cluster/leader-leases.ts';
import { NoStalls } from './cluster/no-stalls.ts';
import { QueueOrder } from './cluster/queue-order.ts';
import { UniqueAddresses } from './cluster/unique-addresses.ts';
import { NoRepeatedCalls, NoSwallowedError } from './general-checkers.ts';
import { AutoscalerRules } from './workloads/autoscaler-rules.ts';
import { IntendedObjects } from './workloads/intended-objects.ts';

/** Checkers that test drydock's components and not an application. Only the swarm enables them by default. */
export const componentCheckers = {
  'api-admission': () => new ApiAdmission(),
  'api-authorization': () => new ApiAuthorization(),
  'field-ownership': () => new FieldOwnership(),
  'caches-match': () => new CachesMatch(),
  'intended-objects': () => new IntendedObjects(),
  'container-rules': () => new ContainerRules(),
  'dns-records': () => new DnsRecords(),
  'informer-rules': () => new InformerRules(),
  'queue-order': (model?: Pick<ClusterModel, 'hasOwnSchedulingRules'>) =>
    new QueueOrder(model?.hasOwnSchedulingRules),
  'leader-leases': () => new LeaderLeases(),
  'no-stalls': () => new NoStalls(),
  'no-swallowed-error': () => new NoSwallowedError(),
  'no-repeated-calls': () => new NoRepeatedCalls(),
  'component-rules': () => new AllWriteRules(),
  'unique-addresses': () => new UniqueAddresses(),
  'autoscaler-rules': () => new AutoscalerRules(),
};
