import type { Metrics } from '../../base/metrics.ts';
import { addContainmentMetrics } from '../../platform/containment.ts';
import type { Platform } from '../../platform/platform.ts';
import { measureDisk } from '../storage/measured-disk.ts';
import { Member } from './member.ts';
import type { MemberOptions } from './options.ts';
import { addMemberMetrics, countLeaderChanges } from './state-metrics.ts';

/** Like `Member.start`, and registers the metrics of the member, its disk and its peers under etcd's names. */
export async function startMeasuredMember(
  platform: Platform,
  options: MemberOptions,
  metrics: Metrics,
): Promise<Member> {
  const member = await Member.start(
    { ...platform, disk: measureDisk(platform, metrics) },
    { ...options, observer: countLeaderChanges(metrics, options.observer) },
  );
  addMemberMetrics(metrics, member);
  addContainmentMetrics(metrics, platform.containment);
  return member;
}
