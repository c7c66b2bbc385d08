import type { Pod } from '../../src/api/types/pod.ts';
import { SchedulerCore, type Action, type CoreOptions, type UntimedInput } from '../../src/scheduler/core.ts';
import type { Plugin } from '../../src/scheduler/framework.ts';
import { defaultPolicy } from '../../src/scheduler/policies/registry.ts';
import { node, pod, type NodeOptions, type PodOptions } from './objects.ts';

const cyclesMax = 10_000;

/** A test driver for the core, which records its actions and confirms bindings. */
export class CoreDriver {
  readonly #core: SchedulerCore;
  /** The actions so far, formatted as `p → a`, `p: reason` or `p evicts q`. */
  readonly actions: string[] = [];
  /** The nodes of the last call of the extenders. */
  askedNodes: readonly string[] = [];
  now = 0;

  constructor(options: Partial<CoreOptions> = {}, ...plugins: readonly Plugin[]) {
    const profile = {
      ...defaultPolicy,
      plugins: [...defaultPolicy.plugins, ...plugins.map((plugin) => ({ plugin, weight: 1 }))],
    };
    const profiles = new Map([['default-scheduler', profile]]);
    this.#core = new SchedulerCore({ profiles, seed: 1, ...options });
  }

  send(input: UntimedInput): void {
    for (const action of this.#core.step({ ...input, atMillis: this.now })) this.#record(action);
  }

  node(name: string, options: NodeOptions = {}): void {
    this.send({ type: 'node', node: node(name, options) });
  }

  pod(
    name: string,
    options: PodOptions = {},
    more: Partial<Pod['metadata']> = {},
    status: Pod['status'] = {},
  ): void {
    const base = pod(name, options);
    this.send({ type: 'pod', pod: { ...base, metadata: { ...base.metadata, ...more }, status } });
  }

  gone(name: string, options: PodOptions = {}): void {
    this.send({ type: 'pod-gone', pod: pod(name, options) });
  }

  /** Runs cycles until the core is idle, and returns the new actions. */
  decide(): readonly string[] {
    for (let cycle = 0; cycle < cyclesMax; cycle++) {
      const actions = this.#core.step({ type: 'decide', atMillis: this.now });
      if (actions.length === 0) return this.actions.splice(0);
      for (const action of actions) this.#record(action);
    }
    throw new Error(`the scheduler is still busy after ${cyclesMax} cycles`);
  }

  get nextWakeMillis(): number | undefined {
    return this.#core.nextWakeMillis();
  }

  #record(action: Action): void {
    const name = 'pod' in action ? action.pod.name : '';
    if (action.type === 'ask') this.askedNodes = action.nodes;
    if (action.type === 'bind') this.actions.push(`${name} → ${action.node}`);
    else if (action.type === 'evict')
      this.actions.push(...action.victims.map((victim) => `${action.preemptor.name} evicts ${victim.name}`));
    else if (action.type === 'reject') this.actions.push(`${name}: ${action.message}`);
    else this.actions.push(`${name} ${action.type}s`);
  }
}
