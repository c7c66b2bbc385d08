import { BindingChecker, type Decision, type Misplacement } from './cluster/binding-checker.ts';
import { resourceProblem } from './cluster/scheduling-rules.ts';

/**
 * Checks that the scheduler binds a pod only to a node whose allocatable resources cover the requests of all its
 * non-terminal pods. A node can still be overcommitted by what the scheduler could not know, such as a binding
 * that took effect after its request had failed. The kubelet then rejects a pod.
 */
export class NoOvercommit extends BindingChecker {
  readonly name = 'no-overcommit';

  protected check({ pod, node, nodeVersions, neighbours }: Decision): Misplacement | undefined {
    this.exercised = true;
    const others = neighbours.certain.filter((other) => other.node === node).map((other) => other.pod);
    const problems = nodeVersions.map((version) => resourceProblem(pod, version, others));
    return problems.includes(undefined) ? undefined : { detail: `whose ${problems.at(-1)}`, others };
  }
}
