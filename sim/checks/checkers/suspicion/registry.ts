import { AvoidanceRules } from './avoidance-rules.ts';
import { ExtraPodsJustified } from './extra-pods-justified.ts';
import { SuspicionHarmless } from './suspicion-harmless.ts';
import { SuspicionJustified } from './suspicion-justified.ts';
import { SuspicionKeepsEndpoints } from './suspicion-keeps-endpoints.ts';
import { SuspicionTimely } from './suspicion-timely.ts';

/** The checkers of every scenario that sets `suspicion`. */
export const suspicionCheckers = {
  'suspicion-justified': () => new SuspicionJustified(),
  'suspicion-harmless': () => new SuspicionHarmless(),
  'suspicion-keeps-endpoints': () => new SuspicionKeepsEndpoints(),
  'suspicion-timely': () => new SuspicionTimely(),
  'extra-pods-justified': () => new ExtraPodsJustified(),
  'avoidance-rules': () => new AvoidanceRules(),
};
