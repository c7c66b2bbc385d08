/**
 * sim/controller-test searches for bugs in a user's controller without an oracle, after Sieve (Sun et al., OSDI
 * 2022). search.ts decides which runs to perform, an Executor provides a cluster for each, and run/ drives it.
 */

import type { ApiObject, NewObject } from '../../../src/api/types/meta.ts';
import type { Behaviour } from '../../cluster/containers/behaviour.ts';
import type { RawGuest } from '../../cluster/guests/guest-spec.ts';
import type { ControlPlane } from '../../cluster/lean-member.ts';

/** What the user wants to test. It is plain data, for worker threads. */
export interface ControllerTest {
  readonly controller: TestedController;
  /** The guests that replace built-in components in simulated runs. */
  readonly replacements?: readonly RawGuest[];
  /** The objects that are installed before the controller starts: definitions, RBAC and everything else. */
  readonly objects: readonly NewObject<ApiObject>[];
  readonly changes: readonly Change[];
  /** Set unless the user wrote the changes. */
  readonly defaults?: DefaultChanges;
  readonly behaviours: readonly Behaviour[];
  readonly webhooks?: ControllerWebhooks;
  /** The control plane of simulated runs. Defaults to `full`. */
  readonly controlPlane?: ControlPlane;
}

/** The roles of the default changes, by their numbers. */
export interface DefaultChanges {
  /** The controller may not support this change and the later ones. */
  readonly firstGuess: number;
  /** The guesses that edit a field. No later change depends on them. */
  readonly edits: readonly number[];
  /** The changes that delete the custom resources. */
  readonly deletions: readonly number[];
}

/** The webhooks that the manifests direct to the controller (webhooks.ts). */
export interface ControllerWebhooks {
  /** The port of its container. */
  readonly port: number;
  /** Webhook configurations and CustomResourceDefinitions, reduced to their names and these webhooks. */
  readonly objects: readonly NewObject<ApiObject>[];
}

export interface TestedController {
  readonly name: string;
  /** The path of the program, relative to the working directory. */
  readonly program: string;
  /** The user's additions to the arguments and the environment. */
  readonly args: readonly string[];
  readonly env: Readonly<Record<string, string>>;
  /** `namespace/name` of a ServiceAccount in `objects`. */
  readonly serviceAccount: string;
  /** The image of the controller's container, if `objects` has its workload. */
  readonly image?: string;
}

/** Operations that the user performs together. The cluster settles before the next change. */
export type Change = readonly Operation[];

/** Has one key: `apply`, `patch`, `scale` or `delete`, with the value of that scenario action. */
export type Operation = Readonly<Record<string, unknown>>;
