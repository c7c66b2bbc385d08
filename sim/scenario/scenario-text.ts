import { formatYaml } from '../../src/api/yaml/format.ts';

/** Formats a scenario as YAML, with one line per timeline step and per short collection. */
export function scenarioText(scenario: object): string {
  return formatYaml(scenario, { isInline: (depth, size) => depth >= 2 || (depth === 1 && size <= 8) });
}

/** Formats a time or duration in the timeline's syntax. */
export function formatMillis(millis: number): string {
  return `${Math.round(millis)}ms`;
}
