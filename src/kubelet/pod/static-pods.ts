import { parseManifests } from '../../api/manifests/manifest.ts';
import { isMirror, mirrorAnnotation } from '../../api/pods/annotations.ts';
import { isApiError } from '../../api/meta/status.ts';
import { formatTime } from '../../api/formats/time.ts';
import type { ApiObject, NewObject } from '../../api/types/meta.ts';
import type { Node } from '../../api/types/node.ts';
import type { Pod } from '../../api/types/pod.ts';
import { decodeUtf8 } from '../../base/bytes.ts';
import { decodeText, InvalidTextError } from '../../base/decode-text.ts';
import { fnv1a64 } from '../../base/hash.ts';
import type { Result } from '../../base/result.ts';
import type { ResourceClient } from '../../client/api-client.ts';
import { keyOf } from '../../client/informer.ts';
import type { Lister } from '../../client/informer.ts';
import type { Platform } from '../../platform/platform.ts';
import { Wakeup } from '../../platform/wakeup.ts';
import { containFailure } from '../failures.ts';
import { listIfExists, readFileIfExists } from '../runtime/files.ts';

const hashAnnotation = 'kubernetes.io/config.hash';

export interface StaticPodSource {
  /** The directory of YAML or JSON manifests. A file may hold several pods. */
  readonly directory: string;
  /**
   * Validates a manifest. It is injected so that static-pod-validation.ts, which most nodes never need, is
   * loaded on demand.
   */
  readonly check: (manifest: object) => Promise<Result<Pod, string>>;
}

export interface StaticPodsOptions extends StaticPodSource {
  readonly nodeName: string;
  readonly checkMillis: number;
  readonly pods: ResourceClient<Pod>;
  /** A cache that contains this node. */
  readonly nodes: Lister<Node>;
  /** The API's pods on this node, including mirror pods. */
  readonly known: Lister<Pod>;
}

export interface StaticPodListener {
  added(pod: Pod): void;
  removed(pod: Pod): void;
  /** Called with the pod's mirror at each sync. `mirror` is undefined if the pod currently has none. */
  mirrored(pod: Pod, mirror: Pod | undefined): void;
}

/** Reports whether the pod was defined by a manifest file on this node. */
export function isStatic({ metadata }: Pod): boolean {
  return metadata.annotations?.[hashAnnotation] !== undefined && !isMirror({ metadata });
}

/**
 * Manages the pods that are defined by files on the node. They run without an API server. Each has a mirror
 * pod in the API that shows its status. Deleting the mirror does not stop the pod, but removing the file
 * does.
 */
export class StaticPods implements Lister<Pod> {
  readonly #platform: Platform;
  readonly #options: StaticPodsOptions;
  readonly #wakeup: Wakeup;
  /** The static pods, by namespace and name. */
  #pods = new Map<string, Pod>();
  /** The same pods, by the path of their manifest. */
  #byFile = new Map<string, readonly Pod[]>();
  /** The last error logged for each file, so that it is not logged repeatedly. */
  readonly #loggedErrors = new Map<string, string>();
  /** The errors of the latest read, by file. */
  readonly #problems = new Map<string, string>();

  constructor(platform: Platform, options: StaticPodsOptions) {
    this.#platform = platform;
    this.#options = options;
    this.#wakeup = new Wakeup(platform.clock);
  }

  get(key: string): Pod | undefined {
    return this.#pods.get(key);
  }

  list(): readonly Pod[] {
    return [...this.#pods.values()];
  }

  /** Triggers a sync because a mirror pod has changed in the API. */
  mirrorChanged(): void {
    this.#wakeup.notify();
  }

  /** Polls the directory and reconciles the mirror pods until `signal` aborts. */
  async run(listener: StaticPodListener, signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      const before = this.#pods;
      try {
        await this.read();
      } catch (error) {
        const problem = containFailure(this.#platform, 'background-task', error, { task: 'static pods' });
        this.#platform.logger.warn('failed to list static pod manifests, retrying', { problem });
      }
      for (const [key, pod] of before) {
        if (this.#pods.get(key)?.metadata.uid === pod.metadata.uid) continue;
        listener.removed(pod);
      }
      for (const pod of this.#pods.values()) listener.added(pod);
      await this.#syncMirrors(listener);
      await this.#wakeup.wait(this.#options.checkMillis, signal);
    }
  }

  /** Reloads the pods from the directory. */
  async read(): Promise<void> {
    const { directory } = this.#options;
    const byFile = new Map<string, readonly Pod[]>();
    this.#problems.clear();
    for (const name of await listIfExists(this.#platform.disk, directory)) {
      if (name.startsWith('.')) continue;
      const path = `${directory}/${name}`;
      try {
        byFile.set(path, await this.#readFile(path));
      } catch (error) {
        const problem =
          error instanceof InvalidTextError
            ? error.message
            : containFailure(this.#platform, 'background-task', error, { path });
        this.#logErrorOnce(path, problem);
        // The file may be unchanged, so its pods keep running.
        byFile.set(path, this.#byFile.get(path) ?? []);
      }
    }
    this.#byFile = byFile;
    this.#platform.lastingErrors?.replace(
      'static pods',
      Array.from(this.#problems, ([object, cause]) => ({
        object,
        cause,
        remedy: 'correct or remove the file',
      })),
    );
    this.#pods = new Map([...byFile.values()].flat().map((pod) => [keyOf(pod), pod]));
  }

  async #readFile(path: string): Promise<readonly Pod[]> {
    const { disk, files } = this.#platform;
    if ((await files.describe(path))?.type !== 'file') return [];
    const bytes = await readFileIfExists(disk, path);
    if (bytes === undefined) return [];
    const parsed = parseManifests(decodeText(path, bytes), path);
    if (!parsed.ok) {
      this.#logErrorOnce(path, parsed.error);
      return [];
    }
    const pods: Pod[] = [];
    for (const object of parsed.value) {
      if (object.kind !== 'Pod') {
        this.#logErrorOnce(path, `${path}: invalid kind ${object.kind}: expected Pod`);
        continue;
      }
      const checked = await this.#options.check(object);
      if (!checked.ok) {
        this.#logErrorOnce(path, `${path}: ${checked.error}`);
        continue;
      }
      // A byte order mark is part of the pod's UID.
      const pod = this.#podOf(checked.value, `${path}\n${decodeUtf8(bytes)}`);
      const before = this.#pods.get(keyOf(pod));
      pods.push(before?.metadata.uid === pod.metadata.uid ? before : pod);
    }
    return pods;
  }

  #logErrorOnce(path: string, problem: string): void {
    this.#problems.set(path, problem);
    if (this.#loggedErrors.get(path) === problem) return;
    this.#loggedErrors.set(path, problem);
    this.#platform.logger.warn('failed to load static pod manifest', { problem });
  }

  /** Builds the static pod. Its UID is a hash of the file, so a changed file replaces the pod. */
  #podOf({ metadata, spec }: Pod, source: string): Pod {
    const { nodeName } = this.#options;
    const hashOf = (text: string): string => fnv1a64(text).toString(16).padStart(16, '0');
    const name = `${metadata.name}-${nodeName}`;
    const hash = hashOf(`${name}\n${source}`) + hashOf(`${source}\n${name}`);
    const now = formatTime(this.#platform.clock.wallMillis());
    return {
      apiVersion: 'v1',
      kind: 'Pod',
      metadata: {
        ...metadata,
        name,
        uid: hash,
        resourceVersion: '',
        creationTimestamp: now,
        annotations: {
          ...metadata.annotations,
          [hashAnnotation]: hash,
          'kubernetes.io/config.seen': now,
          'kubernetes.io/config.source': 'file',
        },
      },
      spec: {
        ...spec,
        nodeName,
        // Static pods are not scheduled, so they tolerate all NoExecute taints.
        tolerations: [...(spec.tolerations ?? []), { operator: 'Exists', effect: 'NoExecute' }],
      },
    };
  }

  /** Creates missing mirror pods and deletes outdated ones. */
  async #syncMirrors(listener: StaticPodListener): Promise<void> {
    const { known, pods } = this.#options;
    try {
      for (const mirror of known.list().filter(isMirror)) {
        const pod = this.#pods.get(keyOf(mirror));
        const { name, namespace, uid, annotations, deletionTimestamp } = mirror.metadata;
        const isCurrent =
          annotations?.[mirrorAnnotation] === pod?.metadata.uid && deletionTimestamp === undefined;
        if (isCurrent) continue;
        await pods.delete(name, {
          ...(namespace !== undefined && { namespace }),
          gracePeriodSeconds: 0,
          uid,
        });
      }
      for (const pod of this.#pods.values()) {
        const mirror = known.get(keyOf(pod));
        const isMirrored = mirror?.metadata.annotations?.[mirrorAnnotation] === pod.metadata.uid;
        if (mirror === undefined) await this.#createMirror(pod);
        listener.mirrored(pod, isMirrored ? mirror : undefined);
      }
    } catch (error) {
      if (isApiError(error, 'NotFound') || isApiError(error, 'Conflict')) return;
      this.#platform.logger.warn('failed to sync mirror pods, retrying', {
        problem: containFailure(this.#platform, 'background-task', error, { task: 'mirror pods' }),
      });
    }
  }

  async #createMirror(pod: Pod): Promise<void> {
    const { nodeName, nodes, pods } = this.#options;
    const node = nodes.get(nodeName);
    // The Node owns its mirror pods, so they cannot be created before it exists.
    if (node === undefined) return;
    const { uid, name, namespace, labels, annotations } = pod.metadata;
    const owner = {
      apiVersion: 'v1',
      kind: 'Node',
      name: nodeName,
      uid: node.metadata.uid,
      controller: true,
    };
    const mirror: NewObject<Pod> = {
      apiVersion: 'v1',
      kind: 'Pod',
      metadata: {
        name,
        ...(namespace !== undefined && { namespace }),
        ...(labels !== undefined && { labels }),
        annotations: { ...annotations, [mirrorAnnotation]: uid },
        ownerReferences: [owner],
      },
      spec: pod.spec,
    };
    try {
      await pods.create(mirror, namespace);
    } catch (error) {
      if (!isApiError(error, 'AlreadyExists')) throw error;
    }
  }
}

/** Merges two listers. If both have an object with the same key, the first one's is used. */
export function joinedLister<T extends ApiObject>(first: Lister<T>, second: Lister<T>): Lister<T> {
  return {
    get: (key) => first.get(key) ?? second.get(key),
    list: () => [
      ...first.list(),
      ...second.list().filter((object) => first.get(keyOf(object)) === undefined),
    ],
  };
}
