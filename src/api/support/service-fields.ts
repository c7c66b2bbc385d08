import { fieldRule } from './field-rule.ts';
import type { FieldRule } from './field-rule.ts';

export const serviceRules: readonly FieldRule[] = [
  fieldRule(
    'ports.protocol',
    'nodes with the userspace proxy do not forward SCTP',
    (name) => name === 'SCTP',
  ),
];
