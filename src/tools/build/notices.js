import { readdirSync, readFileSync } from 'node:fs';
import { isAbsolute, join, sep } from 'node:path';

/**
 * Returns the directories of the npm packages that the given bundled modules belong to.
 *
 * @param {readonly string[]} modulePaths
 */
export function packageDirectories(modulePaths) {
  const directories = modulePaths
    .filter(isAbsolute)
    .flatMap((path) => /^.*\/node_modules\/(?:@[^/]+\/)?[^/]+/.exec(path.replaceAll(sep, '/')) ?? []);
  return [...new Set(directories)];
}

/**
 * Returns the licence notices of the npm packages in `directories`.
 *
 * @param {readonly string[]} directories
 */
export function thirdPartyNotices(directories) {
  const notices = new Set(directories.map(packageNotice));
  const heading = 'The scripts in this directory include the following third-party software.\n';
  return [heading, ...[...notices].toSorted()].join(`\n${'-'.repeat(80)}\n\n`);
}

/** @param {string} directory */
function packageNotice(directory) {
  /** @param {string} file */
  const read = (file) => readFileSync(join(directory, file), 'utf8').trim();
  const { name, version, license } = JSON.parse(read('package.json'));
  const files = readdirSync(directory).toSorted();
  const texts = files.filter((file) => /^(licen[cs]e|copying|notice|copyrightnotice)/i.test(file)).map(read);
  if (texts.length === 0) {
    // Some packages have their licence only in the last section of the README.
    const readme = files.find((file) => /^readme/i.test(file));
    const section = readme && /^(?:#+ *)?licen[cs]e\b[^]*/im.exec(read(readme))?.[0];
    if (!section) throw new Error(`cannot bundle ${name}: found no licence text in ${directory}`);
    texts.push(section);
  }
  return `${name} ${version} (${license})\n\n${texts.join('\n\n')}\n`;
}
