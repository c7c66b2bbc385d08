import { logDamageKinds } from '../../../engine/disk/log-damage.ts';
import type { Component } from '../component.ts';
import type { Plan } from '../plan.ts';
import { Operator, type HistorySettings } from '../store-history/operator.ts';
import { countSchema, flagSchema, positiveSchema, tupleSchema } from '../value-schemas.ts';

/**
 * Runs whole store members without the limits of the fault atlas: any disks are wiped or damaged, and restores, recoveries and
 * `--force-new-cluster` happen in any order. The store may then be unavailable, so the rules are about safety.
 */
export const storeHistoryComponent: Component<HistorySettings> = {
  name: 'store-history',
  calls: [],
  watches: [],
  limits: ['cluster.recovery-batch-bytes'],
  hasOwnFaults: true,
  durationsMillis: [6000, 9000, 12_000, 18_000],
  settings: {
    program: { enum: ['server', 'etcd'] },
    members: { ...positiveSchema, minimum: 2, maximum: 7 },
    backendCommitMillis: positiveSchema,
    preVote: flagSchema,
  },
  actions: {
    ...Object.fromEntries(
      ['start', 'kill', 'crash', 'cut', 'wipe', 'start-with-majority', 'save'].map((name) => [
        name,
        countSchema,
      ]),
    ),
    damage: tupleSchema({ host: countSchema, kind: { enum: logDamageKinds } }),
    heal: { const: 'all' },
    restore: tupleSchema({ host: countSchema, replace: flagSchema }),
    recover: tupleSchema({ host: countSchema, replace: flagSchema, 'discard-writes': flagSchema }),
    remove: tupleSchema({ host: countSchema, 'other host': countSchema }),
    join: tupleSchema({ host: countSchema, promote: flagSchema }),
  },
  generate(plan) {
    const { random } = plan;
    const settings = {
      program: random.pick(['server', 'etcd'] as const),
      members: random.pick([2, 3, 3, 3, 4, 4, 5]),
      backendCommitMillis: random.pick([100, 5000, 5000]),
      preVote: random.chance(0.8),
    };
    new Timeline(plan, settings).generate();
    return settings;
  },
  setUp(run, settings) {
    const operator = new Operator(run, settings);
    let settleMillis: number | undefined;
    return {
      start: (_, signal) => new Promise((resolve) => signal.addEventListener('abort', () => resolve())),
      actions: operator.actions,
      settleMillis: () => (settleMillis ??= operator.finish()),
      unsettled: () => (operator.checkServing(), []),
      backoffMillisMax: 0,
      quietMillis: 0,
    };
  },
};

/** Generates episodes one after another. Each is a mistake or a procedure that touches several hosts. */
class Timeline {
  readonly #plan: Plan;
  readonly #settings: HistorySettings;
  #atMillis = 0;

  constructor(plan: Plan, settings: HistorySettings) {
    this.#plan = plan;
    this.#settings = settings;
  }

  generate(): void {
    const { random, durationMillis } = this.#plan;
    this.#each(this.#shuffled(), 'start');
    // Some faults come so early that the members have not yet published themselves.
    this.#atMillis += random.pick([random.between(500, 1200), 3000, 3000]);
    const episodes = [
      () => this.#replace(),
      () => this.#replace(),
      () => this.#loseDisks(),
      () => this.#loseDisks(),
      () => this.#damageLogs(),
      this.#settings.members > 3 ? () => this.#removeTwo() : () => this.#replace(),
      () => this.#disturb(),
    ];
    const enabled = [random.pick(episodes), ...episodes.filter(() => random.chance(0.5))];
    while (this.#atMillis < durationMillis) {
      this.#add('save', this.#shuffled()[0]);
      random.pick(enabled)();
      this.#atMillis += this.#plan.magnitude(100, 3000);
    }
  }

  /** Stops most hosts, runs the same command on some, and starts them in any order. */
  #replace(): void {
    const { random } = this.#plan;
    const hosts = this.#shuffled();
    const first = hosts[0]!;
    const restores = random.chance(0.4);
    const [replace, discards] = [random.chance(0.8), random.chance(0.6)];
    const run = (host: number): void =>
      this.#add(restores ? 'restore' : 'recover', restores ? [host, replace] : [host, replace, discards]);
    this.#lag(first);
    // The first host then has another snapshot than the others.
    const isEarly = restores && random.chance(0.5);
    if (isEarly) {
      run(first);
      this.#atMillis += 500;
      this.#add('save', hosts.at(-1));
    }
    for (const host of hosts) if (random.chance(0.9)) this.#add(random.chance(0.85) ? 'kill' : 'crash', host);
    const isCut = random.chance(0.35);
    // A guard would wait for a host that is cut off, but --force-new-cluster is also the start.
    const startsAtOnce = this.#settings.program === 'etcd';
    if (isCut && startsAtOnce) this.#add('cut', first);
    for (const host of hosts.slice(isEarly ? 1 : 0, random.pick([1, 2, hosts.length, hosts.length]))) {
      run(host);
      this.#atMillis += random.pick([0, 0, 300, 1500]);
      if (!isCut && random.chance(0.4)) this.#add('start', host);
    }
    this.#atMillis += 300;
    if (!isCut) this.#add('heal', 'all');
    else if (!startsAtOnce) this.#add('cut', first);
    this.#each(this.#shuffled(), 'start');
    // A successor serves only after its queries to silent hosts have timed out.
    if (isCut) return void (this.#atMillis += 8000);
    this.#atMillis += 1200;
    for (const host of this.#shuffled())
      if (random.chance(0.6)) this.#add('join', [host, random.chance(0.7)]);
    if (random.chance(0.5)) return;
    // The step is repeated while the joins may still be only in the log.
    this.#atMillis += this.#plan.magnitude(100, 1500);
    for (const host of hosts) this.#add('kill', host);
    for (const host of hosts) run(host);
  }

  #removeTwo(): void {
    const [down, ...others] = this.#shuffled();
    this.#add('kill', down);
    this.#atMillis += 1500;
    this.#add('remove', others.slice(0, 2));
    this.#atMillis += 500;
    this.#add('start', down);
  }

  /** Wipes some disks while another member is away, and starts the emptied members first. */
  #loseDisks(): void {
    const { random } = this.#plan;
    const [away, ...others] = this.#shuffled();
    this.#lag(others.at(-1)!);
    this.#add(random.pick(['kill', 'crash', 'cut', 'cut']), away);
    this.#each(others.slice(0, random.pick([1, others.length, others.length])), 'wipe');
    if (random.chance(0.1)) this.#add('wipe', away);
    this.#each(others, random.chance(0.5) ? 'start-with-majority' : 'start');
    this.#each(others, 'start');
    this.#atMillis += random.pick([0, 2500, 2500, 5000]);
    this.#add('heal', 'all');
    this.#add('start', away);
  }

  /** Damages the newest write of any number of members, and starts them before the others. */
  #damageLogs(): void {
    const { random } = this.#plan;
    const hosts = this.#shuffled();
    this.#lag(hosts.at(-1)!);
    const damaged = 1 + random.integer(hosts.length);
    for (const [i, host] of hosts.entries()) {
      if (i < damaged) this.#add('damage', [host, random.pick(logDamageKinds)]);
      else if (random.chance(0.7)) this.#add('kill', host);
    }
    this.#add('heal', 'all');
    this.#each([hosts.at(-1)!, ...hosts], 'start');
  }

  #disturb(): void {
    const { random } = this.#plan;
    for (let left = 1 + random.integer(4); left > 0; left--) {
      this.#add(random.pick(['kill', 'crash', 'cut', 'start', 'start']), this.#shuffled()[0]);
      this.#atMillis += this.#plan.magnitude(1, 1500);
    }
    if (random.chance(0.7)) this.#add('heal', 'all');
    this.#each(this.#shuffled(), 'start');
  }

  /** Sometimes lets a member miss the latest writes. */
  #lag(host: number): void {
    const { random } = this.#plan;
    if (random.chance(0.5)) return;
    this.#add(random.pick(['kill', 'kill', 'cut']), host);
    this.#atMillis += this.#plan.magnitude(300, 2500);
  }

  /** Adds a step for each host, either all at once or one after another. */
  #each(hosts: readonly number[], action: string): void {
    const spreadMillis = this.#plan.random.pick([0, 5, 100, 800]);
    for (const host of hosts) {
      this.#add(action, host);
      this.#atMillis += this.#plan.random.between(0, spreadMillis);
    }
  }

  #add(action: string, value: unknown): void {
    if (this.#atMillis < this.#plan.durationMillis) this.#plan.add(this.#atMillis, action, value);
  }

  #shuffled(): readonly number[] {
    const ranks = Array.from({ length: this.#settings.members }, () => this.#plan.random.float());
    return [...ranks.keys()].toSorted((a, b) => ranks[a]! - ranks[b]!);
  }
}
