/** Runs a real component in a small scenario, optionally with changes that make it misbehave. */
import { components } from '../../../../sim/swarm/component/registry.ts';
import { ComponentSimulation } from '../../../../sim/swarm/component/simulation.ts';
import { nodeEngine } from '../../../../sim/runner/node-engine.ts';

/**
 * Returns the messages of the violations. `tamper` receives the run and the contract after the set-up, and may
 * return members that replace those of the contract.
 */
export async function runComponent(name: string, fields: object, tamper = (_run, _contract) => {}) {
  const component = components.find((one) => one.name === name);
  const setUp = async (run, settings) => {
    const contract = await component.setUp(run, settings);
    return Object.assign(contract, tamper(run, contract));
  };
  const scenario = { name, component: name, settings: { variant: 0 }, duration: '10s', ...fields };
  const simulation = new ComponentSimulation({ setUp }, scenario, { seed: 1, engine: nodeEngine });
  return (await simulation.run()).violations.map(({ message }) => message);
}

/** Replaces the component with one that does nothing. */
export const idle = () => ({ start: ({ platform }, signal) => platform.clock.sleep(1e9, signal) });

/** Returns a step that creates an object. `key` is a name, optionally after a namespace. */
export function create(resource: string, key: string, fields: object = {}, at = '0s') {
  const [name, namespace] = key.split('/').toReversed();
  const metadata = { name, ...(namespace && { namespace }), ...fields.metadata };
  return { at, create: { resource, object: { ...fields, metadata } } };
}
