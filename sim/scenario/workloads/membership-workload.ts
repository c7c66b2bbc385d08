import { must } from '../../../src/base/assert.ts';
import { addressOf } from '../../../src/etcd/membership/cluster.ts';
import {
  MemberAddRequest,
  MemberListRequest,
  MemberListResponse,
  MemberPromoteRequest,
  MemberRemoveRequest,
  MemberUpdateRequest,
} from '../../../src/etcd/proto/rpc.ts';
import type { Platform } from '../../../src/platform/platform.ts';
import { durationMillis, durationSchema, objectSchema } from '../../cluster/input/schema.ts';
import type { MembershipControl } from '../../cluster/store-hosts.ts';
import { callMember } from './grpc-call.ts';
import type { Workload, WorkloadContext } from './workload.ts';

/**
 * Replaces members: it adds a learner, boots it, promotes it once it has caught up, and removes an old member.
 * Members must serve gRPC, and the cluster must have spare hosts.
 */
export interface MembershipWorkload {
  /** The mean pause between two replacements. */
  readonly every: string;
  /** The number of replacements in progress, whose changes are requested at the same time. Defaults to 1. */
  readonly concurrent?: number;
  /** Adds each learner with a wrong peer URL and corrects it, and also updates running members. */
  readonly updates?: boolean;
}

/** The longest pause between two steps of a replacement. */
const stepMillisMax = 300;
/** A member that takes longer to list the members is skipped. */
const listMillisMax = 700;
/** No host listens on this port. */
const wrongPort = ':2381';

export const membershipWorkload: Workload = {
  name: 'membership',
  schema: objectSchema(
    {
      every: durationSchema,
      concurrent: { type: 'integer', minimum: 1, maximum: 9 },
      updates: { type: 'boolean' },
    },
    ['every'],
  ),
  actors: (value) => [
    {
      name: 'personnel',
      run: (platform, context) => new Operator(platform, context, value as MembershipWorkload).run(),
    },
  ],
};

type ListedMember = ReturnType<typeof MemberListResponse.decode>['members'][number];
type Call = readonly [method: string, message: Uint8Array];

/** Derives each step from the current member list, because the outcome of an earlier call may be unknown. */
class Operator {
  readonly #platform: Platform;
  readonly #context: WorkloadContext;
  readonly #control: MembershipControl;
  readonly #everyMillis: number;
  readonly #concurrent: number;
  readonly #hasUpdates: boolean;
  /** The number of voters to maintain. */
  readonly #size: number;
  /** The IDs of the learners that have been booted. */
  readonly #booted = new Set<bigint>();
  /** The voters to remove, with their hosts. The choice is final, because a failed removal may still take effect. */
  readonly #leaving = new Map<bigint, string>();

  constructor(
    platform: Platform,
    context: WorkloadContext,
    { every, concurrent = 1, updates = false }: MembershipWorkload,
  ) {
    this.#platform = platform;
    this.#context = context;
    this.#control = must(context.membership, 'this cluster has no spare hosts for new members');
    this.#everyMillis = durationMillis(every);
    this.#concurrent = concurrent;
    this.#hasUpdates = updates;
    this.#size = context.grpcAddresses.length;
  }

  async run(): Promise<void> {
    const { clock, random } = this.#platform;
    let isReplacing = false;
    while (!this.#context.stopped()) {
      const pauseMillis = isReplacing ? Math.min(stepMillisMax, this.#everyMillis) : this.#everyMillis;
      await clock.sleep(pauseMillis * (0.25 + random.float()));
      const listed = await Promise.race([
        this.#call(['MemberList', MemberListRequest.encode({ linearizable: true })]),
        clock.sleep(listMillisMax).then(() => undefined),
      ]);
      if (listed === undefined || this.#context.stopped()) continue;
      const { members } = MemberListResponse.decode(listed);
      this.#updateHosts(members);
      const calls = [
        ...this.#removals(members),
        ...promotions(members),
        ...this.#additions(members),
        ...this.#updates(members),
      ];
      // A list succeeds only under an established leader. After a delay, the calls can also reach a new one.
      await clock.sleep((Math.min(stepMillisMax, pauseMillis) * random.float()) / 2);
      if (this.#context.stopped()) return;
      // The next step does not wait, as with a client that times out and retries at another member.
      for (const call of calls) void this.#call(call);
      isReplacing = calls.some(([method]) => method !== 'MemberRemove');
    }
  }

  /** Stops the members that have been removed, and boots the learners that have been added. */
  #updateHosts(members: readonly ListedMember[]): void {
    for (const [id, host] of this.#leaving) {
      if (members.some(({ ID }) => ID === id)) continue;
      this.#leaving.delete(id);
      this.#control.retire(host);
    }
    for (const member of members) {
      if (!member.isLearner || this.#booted.has(member.ID) || hasWrongUrl(member)) continue;
      this.#booted.add(member.ID);
      this.#control.join(hostOf(member));
    }
  }

  #removals(members: readonly ListedMember[]): readonly Call[] {
    const staying = members.filter(({ ID, isLearner }) => !isLearner && !this.#leaving.has(ID));
    while (staying.length > this.#size) {
      const index = this.#platform.random.integer(staying.length);
      if (this.#strandsMember(staying.toSpliced(index, 1))) break;
      const old = staying.splice(index, 1)[0]!;
      this.#leaving.set(old.ID, hostOf(old));
    }
    return [...this.#leaving.keys()].map((ID) => ['MemberRemove', MemberRemoveRequest.encode({ ID })]);
  }

  /** Reports whether a voter lags so far that it knows none of the others, and so could never catch up. */
  #strandsMember(voters: readonly ListedMember[]): boolean {
    const hosts = voters.map(hostOf);
    const knowsPeer = (host: string): boolean =>
      this.#control.peersKnownTo(host).some((peer) => hosts.includes(peer));
    return hosts.length > 1 && !hosts.every(knowsPeer);
  }

  #additions(members: readonly ListedMember[]): readonly Call[] {
    const used = new Set(members.map(hostOf));
    return this.#control
      .hostsForMembers()
      .filter((host) => !used.has(host))
      .slice(0, Math.max(0, this.#size + this.#concurrent - members.length))
      .map((host) => {
        const peerURLs = this.#hasUpdates
          ? [`http://${host}${wrongPort}`]
          : [...this.#control.peerUrls(host)];
        return ['MemberAdd', MemberAddRequest.encode({ peerURLs, isLearner: true })];
      });
  }

  #updates(members: readonly ListedMember[]): readonly Call[] {
    if (!this.#hasUpdates) return [];
    const chosen = members.filter((member) => hasWrongUrl(member) || this.#platform.random.integer(10) === 0);
    return chosen.map((member) => {
      const { ID } = member;
      const host = hostOf(member);
      // A delayed addition can succeed after the URL of the host's first member was corrected.
      if (hasWrongUrl(member) && members.some((other) => other !== member && hostOf(other) === host))
        return ['MemberRemove', MemberRemoveRequest.encode({ ID })];
      return [
        'MemberUpdate',
        MemberUpdateRequest.encode({ ID, peerURLs: [...this.#control.peerUrls(host)] }),
      ];
    });
  }

  /** Calls a random member. Returns undefined if the call fails. */
  async #call([method, message]: Call): Promise<Uint8Array | undefined> {
    const { random } = this.#platform;
    const { grpcAddresses } = this.#context;
    const address = grpcAddresses[random.integer(grpcAddresses.length)]!;
    const result = await callMember(this.#platform, address, `Cluster/${method}`, message);
    return result.ok ? result.value : undefined;
  }
}

function promotions(members: readonly ListedMember[]): readonly Call[] {
  const learners = members.filter(({ isLearner }) => isLearner);
  return learners.map(({ ID }) => ['MemberPromote', MemberPromoteRequest.encode({ ID })]);
}

function hasWrongUrl({ peerURLs }: ListedMember): boolean {
  return peerURLs.some((url) => url.endsWith(wrongPort));
}

/** Returns the host in the member's peer URL, because a member has no name until it has started. */
function hostOf({ peerURLs }: ListedMember): string {
  return must(addressOf(must(peerURLs[0])), 'a peer URL must have a host').host;
}
