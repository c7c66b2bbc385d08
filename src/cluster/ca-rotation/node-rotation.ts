import { isApiError } from '../../api/meta/status.ts';
import type { ApiClient } from '../../client/api-client.ts';
import { nodes } from '../../client/resources.ts';
import { nodeCertificates, type NodeCertificate } from '../certificates/node-certificates.ts';
import { hasReached } from './root-keys.ts';
import { nodeTrustPath, progressAnnotation, progressOf, unrotated, type NodeTrust } from './rotation-api.ts';

/** The CAs that a node trusts. All bundles are PEM. */
export interface NodeTrustStore {
  /**
   * Stores the bundle durably, and resolves once the agent uses it and its current certificates. A CA that has signed
   * one of the node's client certificates stays until that is replaced. Rejects with DiskError or UserError.
   */
  trust(bundle: string): Promise<void>;
  isIssuedBy(kind: NodeCertificate, issuers: string): boolean;
}

export interface NodeRotationOptions {
  readonly client: ApiClient;
  readonly nodeName: string;
  readonly store: NodeTrustStore;
  readonly renew: (kind: NodeCertificate) => Promise<void>;
  /** Replaces the service account tokens of the node's pods. */
  readonly renewPodTokens: () => Promise<void>;
}

/** One node's part in a rotation. */
export class NodeRotation {
  /** Whether the next step is due soon, because a rotation is in progress or the Node is not registered yet. */
  isBusy = false;
  readonly #options: NodeRotationOptions;
  /** The pin of the CA for which the pods' tokens were last renewed. */
  #tokensPin: string | undefined;

  constructor(options: NodeRotationOptions) {
    this.#options = options;
  }

  /** Does what the current stage requires, and reports it. Rejects like the functions in the options. */
  async step(): Promise<void> {
    const { rotation } = await this.#readTrust();
    this.isBusy = rotation !== undefined && rotation.stage !== 'retire';
    if (rotation === undefined) return this.#report(unrotated);
    const { store, renew, renewPodTokens } = this.#options;
    const { pin, stage, bundle, issuers } = rotation;
    await store.trust(bundle);
    if (hasReached(stage, 'reissue')) {
      const findOutdated = () => nodeCertificates.filter((kind) => !store.isIssuedBy(kind, issuers));
      for (const kind of findOutdated()) await renew(kind);
      // A renewal returns without a certificate when the agent stops.
      if (findOutdated().length > 0) return;
      await store.trust(bundle);
      if (this.#tokensPin !== pin) await renewPodTokens();
      this.#tokensPin = pin;
    }
    await this.#report(progressOf(pin, stage));
  }

  async #readTrust(): Promise<NodeTrust> {
    try {
      return (await this.#options.client.read(nodeTrustPath)) as NodeTrust;
    } catch (error) {
      // Servers of `drydock up`, and those without the CA's key, have neither the path nor its role.
      if (isApiError(error, 'Forbidden') || isApiError(error, 'NotFound')) return {};
      throw error;
    }
  }

  async #report(progress: string): Promise<void> {
    const { client, nodeName } = this.#options;
    try {
      const { metadata } = await client.resource(nodes).get(nodeName);
      if (metadata.annotations?.[progressAnnotation] === progress) return;
      const patch = { metadata: { annotations: { [progressAnnotation]: progress } } };
      await client.resource(nodes).patch(nodeName, patch, { type: 'merge' });
    } catch (error) {
      if (!isApiError(error, 'NotFound')) throw error;
      this.isBusy = true;
    }
  }
}
