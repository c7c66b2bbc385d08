import type { PolicySource, Profile } from '../../../../src/scheduler/framework.ts';
import { guardPlugin } from '../../../../src/scheduler/loading/guards.ts';
import { defaultPolicy } from '../../../../src/scheduler/policies/registry.ts';
import { flushMillis } from '../../../checks/checkers/cluster/convergence/pending-pods.ts';
import type { Run } from '../run.ts';
import { injectedMark } from '../stand-ins/containment.ts';

/** The hooks that can throw. `log` is the decision log, and `wait` instead holds pods at Permit until their timeout. */
export const pluginFaults = [
  'filter',
  'score',
  'helps',
  'postFilter',
  'reserve',
  'permit',
  'preBind',
  'log',
  'wait',
];
export const queueFaults = ['schedule', 'place'];
/** The longest wait of a pod after a failed attempt. */
export const backoffMillisMax = 10_000;

/** The run's policy, in which half of the calls of a hook fail during a `break-hook` step. */
export class FaultyPolicy implements PolicySource {
  readonly name = 'faulty';
  hasHeldPods = false;
  readonly #run: Run;
  readonly #untilMillis = new Map<string, number>();

  constructor(run: Run) {
    this.#run = run;
  }

  readonly breakHook = (step: { hook: string; for: string }) =>
    this.#untilMillis.set(step.hook, this.#run.faults.endOf(step.for));

  create(): Profile {
    const profile = this.#run.policy?.create() ?? defaultPolicy;
    if (profile.queue !== undefined) return { ...profile, queue: this.#withFaults(profile.queue) };
    const permit = () => {
      this.enter('permit');
      if (!this.#fails('wait')) return undefined;
      this.hasHeldPods = true;
      this.#run.rules.excuseUntil(this.#run.world.now + flushMillis);
      return { waitMillis: 2000 };
    };
    const plugins = profile.plugins.map(({ plugin, weight }) => ({
      plugin: this.#withFaults(plugin),
      weight,
    }));
    return {
      ...profile,
      plugins: [...plugins, { plugin: guardPlugin(this.name, { permit }, this.name), weight: 0 }],
    };
  }

  /** Throws if this call of the hook fails. */
  enter(hook: string): void {
    if (!this.#fails(hook)) return;
    this.#run.rules.excuseUntil(this.#run.world.now + backoffMillisMax);
    throw new Error(`${injectedMark} in ${hook}`);
  }

  #fails(hook: string): boolean {
    const { now, random } = this.#run.world;
    return now < (this.#untilMillis.get(hook) ?? 0) && random.stream('hooks').chance(0.5);
  }

  #withFaults<T extends object>(hooks: T): T {
    return new Proxy(hooks, {
      get: (_, name) => {
        const member: unknown = hooks[name as keyof T];
        if (typeof member !== 'function') return member;
        return (...args: unknown[]) => {
          this.enter(String(name));
          return member.apply(hooks, args);
        };
      },
    });
  }
}
