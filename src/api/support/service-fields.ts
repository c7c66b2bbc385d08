import { fieldRule } from './field-rule.ts';
import type { FieldRule } from './field-rule.ts';

export const serviceRules: readonly FieldRule[] = [
  fieldRule('loadBalancerIP', "ignored by drydock's load balancer, which uses the nodes' addresses"),
  fieldRule(
    'ports.protocol',
    'nodes with the userspace proxy do not forward SCTP',
    (name) => name === 'SCTP',
  ),
];
