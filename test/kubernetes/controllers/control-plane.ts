import type { ChildProcess } from 'node:child_process';

import type { JsonMap } from '../../../src/api/formats/json.ts';
import { formatTime } from '../../../src/api/formats/time.ts';
import type { ApiObject } from '../../../src/api/types/meta.ts';
import type { Pod } from '../../../src/api/types/pod.ts';
import { nodeOf } from '../../../src/controllers/workloads/daemonset-decision.ts';
import { specimenOf } from '../../api/specimens/specimens.ts';
import { ApiServerProcess, type Flavour } from '../../e2e/apiserver-process.ts';
import { startComponent } from '../programs.ts';

/** A step of a scenario. scenarios.yaml documents the format. */
export type Step =
  | { readonly apply: JsonMap }
  | { readonly delete: JsonMap; readonly propagationPolicy?: string }
  | { readonly end: number; readonly only?: string };

const mergePatch = { 'content-type': 'application/merge-patch+json' };

/** A controller manager with its own API server. This class acts as the scheduler and the kubelets. */
export class ControlPlane {
  readonly #server: ApiServerProcess;
  readonly #manager: ChildProcess;

  static async open(flavour: Flavour): Promise<ControlPlane> {
    const server = await ApiServerProcess.start({
      flags: ['--disable-admission-plugins=ServiceAccount,TaintNodesByCondition'],
    });
    for (const name of ['north', 'south']) {
      await server.requestOk('POST', '/api/v1/nodes', {
        metadata: { name, labels: { 'topology.kubernetes.io/zone': name } },
        status: { conditions: [{ type: 'Ready', status: 'True' }] },
      });
    }
    return new ControlPlane(flavour, server);
  }

  private constructor(flavour: Flavour, server: ApiServerProcess) {
    this.#server = server;
    const flags = [
      // The nodes send no heartbeats.
      '--controllers=-node-lifecycle-controller,*',
      '--feature-gates=DeploymentReplicaSetTerminatingReplicas=true',
      '--use-service-account-credentials',
      `--service-account-private-key-file=${server.path('accounts.key')}`,
      `--root-ca-file=${server.path('ca.crt')}`,
      `--flex-volume-plugin-dir=${server.path('plugins')}`,
    ];
    this.#manager = startComponent(flavour, 'controller-manager', server, flags, (line) => {
      if (line.includes('Error: ')) console.log(`${flavour}: ${line}`);
    });
  }

  async createNamespace(namespace: string): Promise<void> {
    await this.#server.requestOk('POST', '/api/v1/namespaces', { metadata: { name: namespace } });
  }

  async runStep(step: Step, namespace: string): Promise<void> {
    if ('end' in step) {
      for (const pod of await this.#pods(namespace)) {
        if (pod.status?.phase === 'Running' && new RegExp(step.only ?? '').test(pod.metadata.name))
          await this.#terminate(pod, step.end);
      }
      return;
    }
    const { collection, object } = specimenOf('apply' in step ? step.apply : step.delete, 'a', namespace);
    if ('delete' in step)
      await this.#server.requestOk('DELETE', `${collection}/a`, {
        propagationPolicy: step.propagationPolicy,
      });
    else if ((await this.#server.request('GET', `${collection}/a`)).status === 404)
      await this.#server.requestOk('POST', collection, object);
    else await this.#server.requestOk('PATCH', `${collection}/a`, object, mergePatch);
  }

  /**
   * Starts pending pods, and terminates and removes deleted ones. Responses are ignored, because a pod may be
   * deleted at any time.
   */
  async syncPods(namespace: string): Promise<void> {
    for (const pod of await this.#pods(namespace)) {
      const { name, uid, deletionTimestamp } = pod.metadata;
      if (deletionTimestamp !== undefined) {
        if (pod.status?.phase === 'Running') await this.#terminate(pod, 137);
        await this.#server.request('DELETE', pathOf(pod), { gracePeriodSeconds: 0, preconditions: { uid } });
      } else if (pod.status?.phase === 'Pending') {
        await this.#server.request('POST', `${pathOf(pod)}/binding`, {
          metadata: { name, uid },
          target: { name: nodeOf(pod) ?? 'north' },
        });
        await this.#report(pod, pod.spec.containers[0]?.image !== 'broken', {
          phase: 'Running',
          podIP: '192.0.2.2',
        });
      }
    }
  }

  /** Lists the objects of the apiVersion and kind in `type`. */
  async list(type: JsonMap, namespace: string): Promise<readonly ApiObject[]> {
    const { items } = await this.#server.requestOk('GET', specimenOf(type, '', namespace).collection);
    return (items as readonly ApiObject[]).map((item) => ({ ...item, kind: String(type['kind']) }));
  }

  async close(): Promise<void> {
    this.#manager.kill('SIGKILL');
    await this.#server.close();
  }

  #pods(namespace: string): Promise<readonly Pod[]> {
    return this.list({ apiVersion: 'v1', kind: 'Pod' }, namespace) as Promise<readonly Pod[]>;
  }

  #terminate(pod: Pod, exitCode: number): Promise<void> {
    const containerStatuses = [
      { name: 'a', state: { terminated: { exitCode, finishedAt: formatTime(Date.now()) } } },
    ];
    return this.#report(pod, false, { phase: exitCode === 0 ? 'Succeeded' : 'Failed', containerStatuses });
  }

  async #report(pod: Pod, isReady: boolean, more: object): Promise<void> {
    const conditions = [
      { type: 'Ready', status: isReady ? 'True' : 'False', lastTransitionTime: formatTime(Date.now()) },
    ];
    const patch = { metadata: { uid: pod.metadata.uid }, status: { ...more, conditions } };
    await this.#server.request('PATCH', `${pathOf(pod)}/status`, patch, mergePatch);
  }
}

function pathOf({ metadata }: Pod): string {
  return `/api/v1/namespaces/${metadata.namespace}/pods/${metadata.name}`;
}
