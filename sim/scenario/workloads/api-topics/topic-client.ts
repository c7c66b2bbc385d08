import { listOf, mapOf, textOf, type JsonMap } from '../../../../src/api/formats/json.ts';
import { decodeUtf8, emptyBytes, encodeUtf8, readAllBytes } from '../../../../src/base/bytes.ts';
import { NetworkError } from '../../../../src/platform/errors.ts';
import type { Address } from '../../../../src/platform/network.ts';
import type { Platform } from '../../../../src/platform/platform.ts';
import { collectionOf, namesOf, type Choose, type Learned, type Request, type Subject } from './topic.ts';

/** It also ends watches and followed logs. */
const timeoutMillis = 1500;
const responseBytesMax = 16 * 1024 * 1024;
const representations = [
  'application/yaml',
  'application/vnd.kubernetes.protobuf,application/json',
  'application/json;as=Table;v=v1;g=meta.k8s.io',
];

/** Sends random requests to random API servers. It uses plain HTTP, because ApiClient has only the options of components. */
export class TopicClient {
  readonly choose: Choose;
  readonly learned: Learned = { token: 'none', pod: 'none', continueToken: '' };
  readonly #platform: Platform;
  readonly #servers: () => readonly Address[];
  /** The last version that was seen of each object that seemed to exist, by its path. */
  readonly #versions = new Map<string, string>();

  constructor(platform: Platform, servers: () => readonly Address[]) {
    this.#platform = platform;
    this.#servers = servers;
    this.choose = (...choices) => choices[platform.random.integer(choices.length)];
  }

  /** Performs a random verb on one of the subject's objects. It usually creates one that is missing. */
  async operate(subject: Subject): Promise<void> {
    const { choose } = this;
    const name = choose(...namesOf(subject));
    const collection = collectionOf(subject);
    const path = `${collection}/${name}`;
    const resourceVersion = this.#versions.get(path);
    if (resourceVersion === undefined && choose(true, true, false)) return await this.create(subject, name);
    const object = this.#generate(subject, name, {});
    const patchType = (type: string) => ({ 'content-type': `application/${type}` });
    const dryRun = choose('', '', '', '', 'dryRun=All');
    const selection = `${collection}?labelSelector=${choose('side', 'side=left')}`;
    const since = `resourceVersion=${resourceVersion ?? 1}`;
    const streamed = 'sendInitialEvents=true&resourceVersionMatch=NotOlderThan';
    const accepted = choose({}, {}, { accept: choose(...representations) });
    const deletion = choose(
      'gracePeriodSeconds=0',
      'propagationPolicy=Foreground',
      'orphanDependents=false',
      'uid=stale',
      since,
    );
    const request: Request = choose(
      [
        'PUT',
        `${path}?fieldValidation=${choose('Strict', 'Warn', 'Ignore')}&${dryRun}`,
        this.#generate(subject, name, { resourceVersion }),
      ],
      [
        'PATCH',
        `${path}?${dryRun}`,
        object,
        patchType(choose('merge-patch+json', 'strategic-merge-patch+json')),
      ],
      [
        'PATCH',
        `${path}?fieldManager=${choose('one', 'two')}&force=${choose(true, false)}&${dryRun}`,
        object,
        patchType('apply-patch+yaml'),
      ],
      [
        'PATCH',
        `${path}?${dryRun}`,
        [
          { op: 'test', path: '/metadata/labels/side', value: choose('left', 'right') },
          { op: 'replace', path: '/metadata/labels/side', value: choose('left', 'right') },
        ],
        patchType('json-patch+json'),
      ],
      [
        'DELETE',
        choose(path, path, selection),
        {
          propagationPolicy: choose('Background', 'Background', 'Foreground'),
          dryRun: dryRun === '' ? [] : ['All'],
        },
      ],
      ['DELETE', `${path}?${deletion}&${dryRun}`],
      [
        'GET',
        choose(
          `${path}?${choose('', 'pretty=true', 'includeObject=Object', 'timeout=1s', since)}`,
          `${selection}&${since}&resourceVersionMatch=${choose('Exact', 'NotOlderThan')}`,
          `${selection}&watch=true&allowWatchBookmarks=true&timeoutSeconds=1&${choose(since, streamed)}`,
        ),
        undefined,
        accepted,
      ],
    );
    await this.#track(path, request);
  }

  async create(subject: Subject, name: string): Promise<void> {
    const collection = collectionOf(subject);
    await this.#track(`${collection}/${name}`, ['POST', collection, this.#generate(subject, name, {})]);
  }

  /** Returns the response, with the status 0 after a network error. */
  async send([method, path, sent, own = {}]: Request): Promise<{ status: number; body: JsonMap }> {
    const { clock, network, logger } = this.#platform;
    const cancellation = new AbortController();
    const timer = clock.setTimer(timeoutMillis, () => cancellation.abort());
    const headers = {
      'content-type': method === 'PATCH' ? 'application/merge-patch+json' : 'application/json',
      ...own,
    };
    try {
      const response = await network.http.request(
        this.choose(...this.#servers()),
        { method, path, headers, body: sent === undefined ? emptyBytes : encodeUtf8(JSON.stringify(sent)) },
        { tls: 'authorization' in own ? 'unnamed' : 'mutual', signal: cancellation.signal },
      );
      const { status } = response;
      const bytes = await readAllBytes(response.body, responseBytesMax);
      const isJson = response.headers['content-type'] === 'application/json' && !path.includes('watch=true');
      const body = isJson && status !== 301 ? mapOf(JSON.parse(decodeUtf8(bytes))) : {};
      logger.info('received a response', { method, path, status, problem: textOf(body['message']) });
      this.#learn(body);
      return { status, body };
    } catch (error) {
      if (!(error instanceof NetworkError)) throw error;
      return { status: 0, body: {} };
    } finally {
      timer.cancel();
    }
  }

  #generate({ type, generate }: Subject, name: string, metadata: JsonMap): JsonMap {
    const [apiVersion, kind] = type.split(' ');
    const fields = generate(this.choose);
    const labels = { side: this.choose('left', 'right') };
    return {
      apiVersion,
      kind,
      ...fields,
      metadata: { name, labels, ...mapOf(fields['metadata']), ...metadata },
    };
  }

  async #track(path: string, request: Request): Promise<void> {
    const { status, body } = await this.send(request);
    const version = textOf(mapOf(body['metadata'])['resourceVersion']);
    if (status === 404 || request[0] === 'DELETE') this.#versions.delete(path);
    else if (version !== '' && !('items' in body)) this.#versions.set(path, version);
  }

  #learn({ kind, metadata, status, items }: JsonMap): void {
    if (kind === 'PodList' && textOf(mapOf(metadata)['continue']) !== '')
      this.learned.continueToken = encodeURIComponent(textOf(mapOf(metadata)['continue']));
    if (kind === 'TokenRequest') this.learned.token = textOf(mapOf(status)['token']);
    if (kind === 'PodList' && listOf(items).length > 0)
      this.learned.pod = textOf(mapOf(mapOf(this.choose(...listOf(items)))['metadata'])['name']);
  }
}
