import { beforeAll, describe, expect, it } from 'vitest';

import { decodeProtobuf } from '../../src/api/protobuf.ts';
import { Harness } from './harness.ts';

const protobuf = 'application/vnd.kubernetes.protobuf';

let harness: Harness;

beforeAll(async () => {
  harness = await Harness.start();
});

describe('discovery', () => {
  it.each([
    ['/api', 'APIVersions'],
    ['/api/v1', 'APIResourceList'],
    ['/apis', 'APIGroupList'],
    ['/apis/apps', 'APIGroup'],
    ['/apis/apps/v1', 'APIResourceList'],
  ])('serves %s as protobuf', async (path, kind) => {
    const { json } = await harness.get(path);
    const response = await harness.respond('GET', path, undefined, {
      headers: { accept: `${protobuf}, */*` },
    });
    expect(response.headers['content-type']).toBe(protobuf);
    expect(decodeProtobuf(response.body, `meta/v1.${kind}`)).toMatchObject({ value: { object: json } });
  });
});
