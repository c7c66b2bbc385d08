import { expect, it } from 'vitest';

import { exporterFor, redactionFor } from '../../../sim/runner/exported-scenario.ts';
import { shippedScenarios } from '../../../sim/runner/shipped-scenarios.ts';
import { loadScenario } from '../../../sim/runner/source.ts';
import { pageInputOf } from '../../../sim/runner/view-page.ts';
import { scenarioText } from '../../../sim/scenario/scenario-text.ts';

// A run in the page then has the terminal's trace.
it.each(shippedScenarios())('prints $name and embeds it in a page without a change', ({ name }) => {
  const file = { type: 'file', file: name } as const;
  const { raw, remedy } = loadScenario(file, 1);
  expect(exporterFor(file, raw, {})(raw)).toBe(scenarioText(raw));
  for (const only of remedy === undefined ? [undefined] : ['outage', 'remedy']) {
    const source = { ...file, only };
    expect(pageInputOf(source, 1, redactionFor(source, {}))).toEqual(pageInputOf(source, 1, undefined));
  }
});
