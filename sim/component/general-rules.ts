import { defineRules } from '../checks/rules/rule.ts';

/** The rules of the phases that end a component's run. */
export const generalRules = defineRules('Every component', {
  settles: 'After the faults, the component reaches its final state in time and then changes nothing.',
  'fresh-instance': 'A new instance finds nothing to change in the settled state.',
  stops: 'An instance stops only for a cause, within 30 s of a request, and leaves no timer.',
});
