import { defineRules } from '../../checks/rules/rule.ts';

/** The rules of the phases that end a component's run. */
export const generalRules = defineRules('Every component', {
  settles:
    'The component completes its work in time, and changes nothing once it has settled after the faults.',
  'fresh-instance': 'A new instance finds nothing to change in the settled state.',
  stops: 'An instance stops only for a cause, within 30 s of a request, and leaves no timer.',
});
