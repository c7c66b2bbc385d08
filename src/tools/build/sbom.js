/** The software bill of materials, in CycloneDX format. `npm audit` cannot see bundled code in an installation. */

import { createHash } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

/** Its path in the package and in the release archive. */
export const sbomFile = 'dist/sbom.cdx.json';

/** @typedef {{ type: string, name: string, version: string, purl: string, [field: string]: unknown }} Component */

/**
 * Describes the npm package in `directory`.
 *
 * @param {string} directory
 * @returns {Component}
 */
export function packageComponent(directory) {
  const { name, version, license } = JSON.parse(readFileSync(join(directory, 'package.json'), 'utf8'));
  return {
    type: 'library',
    name,
    version,
    purl: `pkg:npm/${name.replace('@', '%40')}@${encodeURIComponent(version)}`,
    ...(typeof license === 'string' && { licenses: [{ expression: license }] }),
  };
}

/**
 * Describes the programs of the release archive. Scanners match Node.js by its CPE name.
 *
 * @param {{ node: string, runc: string }} versions
 * @returns {Component[]}
 */
export function programComponents({ node, runc }) {
  return [
    {
      type: 'application',
      name: 'node',
      version: node,
      purl: `pkg:generic/node@${encodeURIComponent(node)}`,
      cpe: `cpe:2.3:a:nodejs:node.js:${node}:*:*:*:*:*:*:*`,
      licenses: [{ expression: 'MIT' }],
    },
    {
      type: 'application',
      name: 'runc',
      version: runc,
      purl: `pkg:golang/github.com/opencontainers/runc@v${encodeURIComponent(runc)}`,
      licenses: [{ expression: 'Apache-2.0' }],
    },
  ];
}

/**
 * Writes the bill of the package in `root`. It has no time stamp, and its serial number follows from its content,
 * so that builds are reproducible.
 *
 * @param {string} root
 * @param {readonly Component[]} components
 */
export function writeSbom(root, components) {
  // drydock gets no package URL, because its name on the npm registry belongs to another project.
  const { name, version, licenses } = packageComponent(root);
  const byUrl = new Map(components.map((component) => [component.purl, component]));
  const bill = {
    bomFormat: 'CycloneDX',
    specVersion: '1.5',
    version: 1,
    metadata: { component: { type: 'application', name, version, licenses } },
    components: [...byUrl.keys()].toSorted().map((url) => ({ 'bom-ref': url, ...byUrl.get(url) })),
  };
  const serialNumber = `urn:uuid:${uuidOf(JSON.stringify(bill))}`;
  writeFileSync(join(root, sbomFile), `${JSON.stringify({ ...bill, serialNumber }, null, 2)}\n`);
}

/**
 * Returns the version 5 UUID of `name` in the nil namespace (RFC 4122 §4.3).
 *
 * @param {string} name
 */
function uuidOf(name) {
  const hash = createHash('sha1').update(Buffer.alloc(16)).update(name).digest();
  hash.writeUInt8((hash.readUInt8(6) & 0x0f) | 0x50, 6);
  hash.writeUInt8((hash.readUInt8(8) & 0x3f) | 0x80, 8);
  return hash.toString('hex', 0, 16).replace(/^(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-');
}
