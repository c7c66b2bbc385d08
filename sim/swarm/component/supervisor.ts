import type { InspectedInformer } from '../../../src/client/shared-informer.ts';
import type { Platform } from '../../../src/platform/platform.ts';
import { observeApiClient } from '../../cluster/cluster-observations.ts';
import type { Host } from '../../engine/host.ts';
import { createModelClient } from './api/model-client.ts';
import type { Contract } from './component.ts';
import { generalRules } from './general-rules.ts';
import type { Instance } from './instance.ts';
import type { Run } from './run.ts';
import { Seen } from './seen.ts';

/** The time that a stopping instance gets. During faults it is then killed, and afterwards the run fails. */
const stopMillisMax = 30_000;
const restartMillis = 100;

/** Keeps an instance of the component running on one host, as a service manager does. */
export class Supervisor {
  readonly host: Host;
  readonly #run: Run;
  readonly #contract: Contract;
  #downUntilMillis = 0;

  constructor(run: Run, contract: Contract, host: Host) {
    this.#run = run;
    this.#contract = contract;
    this.host = host;
  }

  start(): void {
    const run = this.#run;
    this.host.boot((platform, signal) => this.#main(platform, signal));
    this.host.incarnation.attach({
      incarnationEnded: (reason) => {
        run.log(this.host.name, () => `ended: ${reason}`);
        run.after(Math.max(restartMillis, this.#downUntilMillis - run.world.now), () => this.start());
      },
    });
  }

  /** Ends the instance. The next one does not start before `untilMillis`. */
  restart(how: 'kill' | 'crash' | 'stop', untilMillis = 0): void {
    const { host } = this;
    if (!host.isUp) return;
    const { incarnation } = host;
    const run = this.#run;
    const mustStop = run.phase === 'fresh';
    this.#downUntilMillis = untilMillis;
    host[how]();
    if (how !== 'stop') return;
    run.calls.faultyUntilMillis = Math.max(run.calls.faultyUntilMillis, run.world.now + stopMillisMax);
    run.after(stopMillisMax, () => {
      if (!incarnation.alive) return;
      run.check(
        generalRules.stops,
        !mustStop,
        () => `still running ${stopMillisMax} ms after the request to stop`,
      );
      host.kill();
    });
  }

  async #main(platform: Platform, signal: AbortSignal): Promise<void> {
    const run = this.#run;
    const instance = this.#createInstance(platform);
    run.instances.push(instance);
    run.log(this.host.name, () => 'started');
    await this.#contract.start(instance, signal);
    if (!instance.incarnation.alive) return;
    if (run.phase === 'fresh') {
      // Responses that are in flight may still cancel their timers.
      await run.sleep(restartMillis);
      const dueMillis = run.world.loop.findPending(instance.incarnation, 'timer');
      run.check(
        generalRules.stops,
        dueMillis === undefined,
        () => `a timer for ${dueMillis} ms is left after the stop`,
      );
    }
    run.check(
      generalRules.stops,
      signal.aborted || run.calls.failures > 0,
      () => 'the component stopped without a cause',
    );
    this.host.exit();
  }

  #createInstance(platform: Platform): Instance {
    const run = this.#run;
    const seen = new Seen();
    const host = this.host.name;
    const client = createModelClient(run.api, {
      send: (request, perform) => run.calls.send(instance, request, perform),
      awaitDelivery: (resource, deliver) => run.calls.awaitDelivery(instance, resource, deliver),
      received(ref, object, via) {
        const sighting = { object, via, atMillis: run.world.now };
        seen.add(ref, sighting);
        for (const listener of run.onSeen) listener(instance, sighting);
      },
    });
    const instance: Instance = {
      host: this.host,
      incarnation: this.host.incarnation,
      platform: {
        ...platform,
        inspect(cache) {
          platform.inspect?.(cache);
          if (cache.type !== 'informer') return;
          seen.informers.push(cache as unknown as InspectedInformer);
          run.bus.emit({ type: 'cache-created', host, cache, isAlive: () => instance.incarnation.alive });
        },
      },
      client: observeApiClient(client, run.bus, { host, component: run.rules.process }),
      seen,
      calls: [],
      startedAtMillis: run.world.now,
    };
    return instance;
  }
}
