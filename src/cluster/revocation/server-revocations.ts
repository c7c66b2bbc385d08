import { nodeOf } from '../../apiserver/authentication/well-known-users.ts';
import { agentRevocationsPath } from '../../apiserver/authorization/node/node-paths.ts';
import { UserError } from '../../base/user-error.ts';
import type { ApiClient } from '../../client/api-client.ts';
import { nodes } from '../../client/resources.ts';
import type { VerifyRejoinProof } from '../../controllers/certificates/rejoin-proof.ts';
import { agentIdAnnotation } from '../../controllers/nodes/node-ownership.ts';
import { isRequestError } from '../../controllers/request-error.ts';
import { EtcdError } from '../../etcd/errors.ts';
import type { ClusterMember } from '../../etcd/membership/membership.ts';
import { runContained } from '../../platform/containment.ts';
import type { CredentialGate } from '../../platform/credential-gate.ts';
import type { KeyRing, SignCertificate } from '../../platform/credentials.ts';
import type { HttpResponse, HttpServerRequest } from '../../platform/http.ts';
import type { Credential } from '../../platform/network.ts';
import type { Platform } from '../../platform/platform.ts';
import { errorResponse, jsonResponse, type MemberRevocations } from '../join/join-service.ts';
import { serverNameOf, type ServerStore } from '../server/store.ts';
import { adminUser, serverAgentId, serverUser, type ServerSettings } from '../settings.ts';
import { guardSigner } from './guarded-signer.ts';
import { surveyHosts, type Survey, type SurveyOptions } from './host-survey.ts';
import { ListExchange } from './list-exchange.ts';
import { replaceRevokedCertificates, untilNextSecond, type OwnCertificate } from './own-certificates.ts';
import { findHoldCause, heldMessage, isHeld } from './restore-hold.ts';
import {
  revocationsPath,
  serverStatePath,
  type RemovalReport,
  type RevocationChange,
  type RevocationReport,
  type ServerState,
} from './revocation-api.ts';
import { applyChange, checkHosts, readChange } from './revocation-changes.ts';
import { findRevocation, type RevocationList } from './revocation-list.ts';
import { StoredRevocations, withRemovedServer, type Hold } from './stored-revocations.ts';

/** A host that is down delays a revocation by this timeout. */
const preflight = { timeoutMillis: 1500, waits: false };
const confirmation = { timeoutMillis: 5000, waits: true };
/** A hold is checked every second, so its status ends soon after it, whichever server has ended it. */
const holdStatusMillis = 3000;

export interface ServerRevocationAdapters extends Pick<SurveyOptions, 'host' | 'knownServers'> {
  readonly certificates: readonly OwnCertificate[];
  /** Parses a valid PEM certificate. */
  parseCertificate(pem: string): Credential;
  /** Resolves once the store member, which may run on another thread, enforces the list. */
  enforceInStore(list: RevocationList): Promise<void>;
}

interface ServerRevocationOptions extends ServerRevocationAdapters {
  readonly settings: ServerSettings;
  readonly store: ServerStore;
  readonly client: ApiClient;
  readonly tokenKeys: KeyRing;
}

/** The server side of `drydock certs revoke`, and of the revocation that follows `drydock server remove`. */
export class ServerRevocations implements MemberRevocations {
  readonly gate: CredentialGate;
  readonly #platform: Platform;
  readonly #options: ServerRevocationOptions;
  readonly #stored: StoredRevocations;
  readonly #exchange: ListExchange;
  /** The nodes that have returned their list during a hold. */
  readonly #returned = new Set<string>();
  /** When this server's API first responded during a hold. */
  #servingSinceMillis: number | undefined;
  #enforcedInStore = Promise.resolve();

  constructor(platform: Platform, options: ServerRevocationOptions) {
    const { host, store, tokenKeys, enforceInStore } = options;
    this.gate = host.gate;
    this.#platform = platform;
    this.#options = options;
    this.#stored = new StoredRevocations(platform, store, host);
    this.#exchange = new ListExchange(host, tokenKeys);
    this.gate.whyHeld = (credential, path) => {
      const isExchange = path === agentRevocationsPath && nodeOf(credential.user) !== undefined;
      return this.#isHeld(credential) && !isExchange ? heldMessage : undefined;
    };
    host.listeners.add(() => void (this.#enforcedInStore = enforceInStore(host.list)));
  }

  /** Starts the background tasks. Call it before the API server listens. */
  start(signal: AbortSignal): void {
    const platform = this.#platform;
    const { host, certificates } = this.#options;
    const caughtUp = host.beginCatchUp();
    const replace = (each: AbortSignal) => replaceRevokedCertificates(platform, host, certificates, each);
    const follow = (each: AbortSignal) => this.#stored.run(caughtUp, (hold) => this.#awaitsAgent(hold), each);
    void runContained(platform, 'revocations', follow, signal);
    void runContained(platform, 'revoked-certificates', replace, signal);
  }

  guardSigner(sign: SignCertificate): SignCertificate {
    return guardSigner(sign, { ...this.#options, clock: this.#platform.clock, stored: this.#stored });
  }

  guardRejoinProof(verify: VerifyRejoinProof): VerifyRejoinProof {
    return (proof, request) => {
      const user = verify(proof, request);
      return user === undefined || this.gate.isRevoked(this.#options.parseCertificate(proof.certificate))
        ? undefined
        : user;
    };
  }

  /** Resolves with undefined for a request that is not for this service. */
  async handle(
    { method, path, body }: HttpServerRequest,
    caller: Credential,
  ): Promise<HttpResponse | undefined> {
    try {
      switch (`${method} ${path}`) {
        case `GET ${agentRevocationsPath}`:
          // An agent sends its list only for a tag that it has not received. A new agent enforces the hold itself.
          return jsonResponse(
            200,
            this.#isHeld(caller)
              ? { tag: 'restored' }
              : { tag: this.#exchange.tag, restoredAtMillis: this.#stored.restoredAtMillis },
          );
        case `POST ${agentRevocationsPath}`:
          return jsonResponse(200, await this.#exchangeWith(caller, body));
        case `GET ${serverStatePath}`:
          return jsonResponse(200, await this.#state());
        case `GET ${revocationsPath}`:
          await this.#stored.refresh();
          return jsonResponse(200, await this.#report());
        case `POST ${revocationsPath}`:
          return jsonResponse(200, await this.#change(readChange(body), caller));
        default:
          return undefined;
      }
    } catch (error) {
      if (error instanceof UserError) return errorResponse(400, error.message);
      if (!(error instanceof EtcdError || isRequestError(error))) throw error;
      return errorResponse(503, `${error.message}: check \`drydock status\`, and repeat the command`);
    }
  }

  async removeServer(member: ClusterMember, caller: Credential | undefined): Promise<RemovalReport> {
    const { store, host, client, settings } = this.#options;
    const name = serverNameOf(member);
    const { items } = await client.resource(nodes).list({ fieldSelector: `metadata.name=${name}` });
    // The Node of a lost server may have been deleted first, but its certificates are still valid.
    const includesNode = items.every(
      ({ metadata }) => metadata.annotations?.[agentIdAnnotation] === serverAgentId(name),
    );
    const removal = { id: member.id, name, includesNode, atMillis: this.#platform.clock.wallMillis() };
    const isSelf = name === settings.name;
    await this.#stored.beginRemoval(removal).catch((error: unknown) => {
      // A full store must not prevent a removal. This server stores its own list once there is space.
      if (isSelf || !(error instanceof EtcdError && error.code === 'resource-exhausted')) throw error;
    });
    await store.administration.remove(member.id);
    const includesCaller = [caller?.holder, caller?.user].includes(serverUser(name));
    if (isSelf) return { revocation: { includesNode, includesCaller, hosts: undefined } };
    host.adopt(withRemovedServer(host.list, removal));
    await host.save();
    const survey = await this.#survey(confirmation).catch((error: unknown) => {
      if (!(error instanceof EtcdError || isRequestError(error))) throw error;
      return undefined;
    });
    return { revocation: { includesNode, includesCaller, hosts: survey?.hosts } };
  }

  async admitServer(name: string): Promise<void> {
    const { list } = await this.#stored.reconcile();
    if (findRevocation(list, { kind: 'server', name }) !== undefined)
      await untilNextSecond(this.#platform.clock);
  }

  #isHeld(credential: Credential): boolean {
    return isHeld(credential, this.#stored.restoredAtMillis);
  }

  async #exchangeWith(caller: Credential, body: Uint8Array): Promise<object> {
    const response = await this.#exchange.exchange(body);
    const name = nodeOf(caller.user);
    if (name !== undefined && this.#isHeld(caller)) this.#returned.add(name);
    return response;
  }

  async #awaitsAgent(hold: Hold): Promise<boolean> {
    const { clock, lastingErrors } = this.#platform;
    const { client, host } = this.#options;
    try {
      const { items } = await client.resource(nodes).list();
      this.#servingSinceMillis ??= clock.monotonicMillis();
      const found = findHoldCause({
        hold,
        nodes: items.map(({ metadata }) => metadata),
        list: host.list,
        returned: this.#returned,
        waitedMillis: clock.monotonicMillis() - this.#servingSinceMillis,
      });
      const subject = { component: 'restore', object: 'revocations' };
      if (found === undefined) lastingErrors?.clear(subject.component, subject.object);
      else
        lastingErrors?.publish({ ...subject, ...found, isImmediate: true, lifetimeMillis: holdStatusMillis });
      return found !== undefined;
    } catch (error) {
      if (!isRequestError(error)) throw error;
      // The API server may still be starting. The caller polls again.
      return true;
    }
  }

  async #change(change: RevocationChange, caller: Credential): Promise<RevocationReport> {
    const { clock, logger } = this.#platform;
    if (change.action === 'revoke' || change.action === 'import')
      checkHosts(change, await this.#survey(preflight));
    if (change.action === 'end-hold') await this.#endHold();
    else await this.#stored.change((list) => applyChange(list, change, caller, clock.wallMillis()));
    const target = 'kind' in change && { kind: change.kind, name: change.name };
    logger.info('changed the revocations', { action: change.action, ...target, caller: caller.user });
    const [report] = await Promise.all([this.#report(), untilNextSecond(clock)]);
    return report;
  }

  async #endHold(): Promise<void> {
    await this.#stored.endHold();
    this.#platform.lastingErrors?.clear('restore', 'revocations');
  }

  async #report(): Promise<RevocationReport> {
    return { revocations: this.#options.host.list.entries, hosts: (await this.#survey(confirmation)).hosts };
  }

  #survey(how: typeof confirmation): Promise<Survey> {
    return surveyHosts(
      this.#platform,
      { ...this.#options, membership: this.#options.store.administration },
      how,
    );
  }

  async #state(): Promise<ServerState> {
    const { host, settings, certificates } = this.#options;
    const { digest } = host;
    const [isSaved] = await Promise.all([host.save(), this.#enforcedInStore]);
    const needed = certificates.map((each) => each.read()).filter((each) => each?.user !== adminUser);
    return {
      name: settings.name,
      digest: isSaved ? digest : '',
      serials: needed.flatMap((each) => each?.serial ?? []),
    };
  }
}
