import { mkdirSync, mkdtempSync, readFileSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';

import { regenerate } from '../../../src/tools/api-generator/regenerate.ts';

const core = 'staging/src/k8s.io/api/core/v1';
const alpha = 'staging/src/k8s.io/api/paint/v1alpha1';
const machinery = 'staging/src/k8s.io/apimachinery/pkg';
const openApi = 'api/openapi-spec/v3/api__v1_openapi.json';
const proto = (messages = '') => `syntax = "proto2"; package sample; ${messages}`;
const go = (text: string) => text.replaceAll("'", '`').replaceAll(/^ {2}/gm, '\t');

/** An invented API in the layout of a Kubernetes source tree. */
const sample = {
  'CHANGELOG/CHANGELOG-1.9.md': '',
  'CHANGELOG/CHANGELOG-1.50.md': '',
  'api/discovery/apis.json': JSON.stringify({
    groups: [
      { versions: [{ groupVersion: 'paint.k8s.io/v1alpha1' }, { groupVersion: 'paint.k8s.io/v1beta1' }] },
    ],
  }),
  'api/discovery/api__v1.json': JSON.stringify({
    resources: [
      {
        name: 'bikes',
        singularName: 'bike',
        kind: 'Bike',
        namespaced: true,
        verbs: ['get', 'watch'],
        shortNames: ['bk'],
      },
      { name: 'bikes/scale', group: 'autoscaling', version: 'v1', kind: 'Scale', verbs: ['get'] },
      { name: 'nodes', singularName: 'node', kind: 'Bike', verbs: ['watch'], categories: ['all'] },
      { name: 'rides', singularName: 'ride', kind: 'Bike', verbs: ['create'] },
    ],
  }),
  'api/openapi-spec/v3/apis__paint.k8s.io__v1alpha1_openapi.json': '{"components": {"schemas": {}}}',
  [openApi]: JSON.stringify({
    components: {
      schemas: {
        'io.k8s.api.core.v1.Bike': {
          description: 'Prose.',
          required: ['coats'],
          properties: {
            color: { default: 'Red' },
            gears: { default: 0 },
            coats: { 'x-kubernetes-list-type': 'map', 'x-kubernetes-list-map-keys': ['shade'] },
          },
        },
      },
    },
  }),
  [`${core}/generated.proto`]: proto(`
    message Bike { optional Coat coat = 4; optional string color = 7; optional int32 gears = 2; repeated Coat coats = 3; }
    message Tags { repeated string items = 1; }`),
  [`${core}/types.go`]: go(`
import paint "k8s.io/api/paint/v1alpha1"

// Prose.
// +structType=atomic
type Bike struct {
  paint.Coat 'json:",inline"'
  /*
     Prose.
  */
  // +default=ref(Red)
  // +featureGate=Colors
  Color *Color 'json:"color,omitempty"'
  // +k8s:optional
  // +k8s:alpha(since: "1.50")=+k8s:minimum=1
  Gears int32 'json:"gears"' // Prose.
  Coats []paint.Coat 'json:"coats,omitempty"'
  Cache bool 'json:"-"'
}

// +enum
type Color string

const (
  Red  Color = "Red"
  Gray       = Color(paint.Dark)
)

type Primer paint.Coat

type Tags []string
`),
  [`${alpha}/generated.proto`]: proto(
    'message Coat { optional string shade = 1; map<string, bytes> mix = 2; }',
  ),
  [`${alpha}/types.go`]: go(`
type Coat struct {
  Shade Shade 'json:"shade"'
  // +optional
  Mix map[string][]byte 'json:"mix"'
}

type Shade string

const Dark Shade = "Dark"
`),
  [`${machinery}/apis/meta/v1/generated.proto`]: proto(),
  [`${machinery}/runtime/generated.proto`]: proto(),
};

let source, output;

function write(path: string, text: string) {
  mkdirSync(dirname(join(source, path)), { recursive: true });
  writeFileSync(join(source, path), text);
}

const readOutput = () =>
  Object.fromEntries(readdirSync(output).map((name) => [name, readFileSync(join(output, name), 'utf8')]));
const textOf = (name: string) => readOutput()[name].split('`').at(-2);

beforeEach(() => {
  source = mkdtempSync(join(tmpdir(), 'drydock-generator-'));
  output = join(source, 'output');
  for (const [path, text] of Object.entries(sample)) write(path, text);
  regenerate(source, output);
});

afterEach(() => rmSync(source, { recursive: true }));

it('combines OpenAPI, protobuf and Go declarations, without their prose', () => {
  expect(textOf('core-v1.ts')).toBe(`
Bike struct=atomic
  @inline 4 paint.k8s.io/v1alpha1.Coat
  color 7 Color pointer omitempty default="Red" gate=Colors
  gears 2 int32 @minimum=1
  coats 3 []paint.k8s.io/v1alpha1.Coat omitempty required list=map keys=shade
Color = string closed values=Red,Dark
Primer
  shade 1 paint.k8s.io/v1alpha1.Shade required
  mix 2 {}bytes
Tags = []string wrapped
`);
  expect(readOutput()['index.ts']).toContain('Kubernetes API, 1.50');
});

it('lists the resources of stable versions', () => {
  expect(textOf('resources.ts')).toBe(`
v1 bikes bike Bike namespaced /registry/bikes
  verbs get,watch
  short bk
  sub scale autoscaling/v1 Scale get
v1 nodes node Bike cluster /registry/minions
  verbs watch
  categories all
v1 rides ride Bike cluster -
  verbs create
`);
});

it('reads files with CRLF line endings and a byte order mark', () => {
  const before = readOutput();
  for (const [path, text] of Object.entries(sample)) write(path, `\uFEFF${text.replaceAll('\n', '\r\n')}`);
  regenerate(source, output);
  expect(readOutput()).toEqual(before);
});

it.each([
  [openApi, '{', '', /failed to read .*api__v1_openapi.json/],
  [openApi, 'gears', 'cogs', 'gears is missing from the OpenAPI document'],
  [`${core}/generated.proto`, 'optional int32 gears = 2;', '', 'gears is missing from generated.proto'],
  [`${core}/types.go`, /.*Gears.*/, '', 'gears is missing from the Go declaration'],
  [`${core}/types.go`, 'type Tags', 'type tags', 'Tags has no Go declaration'],
  [`${core}/types.go`, 'Gears', 'Gears, Cogs', 'unsupported field declaration in Bike'],
  [`${core}/types.go`, 'int32', 'uint8', 'v1.Bike: unknown type uint8'],
  [`${core}/types.go`, 'paint.Dark', 'paint.Light', 'unknown constant paint.Light'],
])('keeps the output if %s is damaged at %s', (path, from, to, message) => {
  const before = readOutput();
  write(path, sample[path].replace(from, to));
  expect(() => regenerate(source, output)).toThrow(message);
  expect(readOutput()).toEqual(before);
});

it('keeps the output if the path is wrong', () => {
  const before = readOutput();
  expect(() => regenerate(join(source, 'wrong'), output)).toThrow(
    'pass the root of a kubernetes/kubernetes checkout',
  );
  expect(readOutput()).toEqual(before);
});

it('deletes obsolete generated files, and no others', () => {
  const before = readOutput();
  write('output/obsolete.ts', before['core-v1.ts']);
  regenerate(source, output);
  expect(readOutput()).toEqual(before);
  write('output/notes.txt', 'mine');
  expect(() => regenerate(source, output)).toThrow('notes.txt is not a generated file');
  expect(readOutput()).toEqual({ ...before, 'notes.txt': 'mine' });
});
