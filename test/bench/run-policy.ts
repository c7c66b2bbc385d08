import { replay } from '../../bench/scheduling/replay/replay.ts';
import { readTraceSource } from '../../bench/scheduling/traces/registry.ts';
import { loadPolicy } from '../../src/host/policies/load-policy.ts';
import { directoryWith } from '../host/policies/policy-directory.ts';

/** Replays a trace with a built-in policy, or with the code of a policy object. */
export async function runPolicy(policy, text, cluster, options = {}) {
  const name = policy.startsWith('{')
    ? `${directoryWith({ 'p.js': `export const policy = ${policy};` })}/p.js`
    : policy;
  const warnings = [];
  const warn = (line) => warnings.push(line);
  const trace = readTraceSource({ text, cluster }, 1, warn);
  const profile = (await loadPolicy(name)).create();
  return { trace, warnings, ...replay(trace, { profile, seed: 1, warn, ...options }) };
}

export const endSeconds = ({ jobs }) => jobs.map(({ endMillis }) => endMillis / 1000);
