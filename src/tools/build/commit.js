import { spawnSync } from 'node:child_process';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';

/**
 * `git archive` replaces this with the commit (see .gitattributes). npm downloads such an archive instead of
 * cloning when a git URL points to GitHub or GitLab.
 */
const archivedCommit = '$Format:%H$';

const abbreviatedLength = 12;

/**
 * Writes the commit of the source tree in the current directory to `file`, for `drydock --version`.
 *
 * @param {string} file
 */
export function recordCommit(file) {
  const text = `${currentCommit()}\n`;
  if (!existsSync(file) || readFileSync(file, 'utf8') !== text) writeFileSync(file, text);
}

/** Returns the abbreviated commit, with `-dirty` if tracked files are modified, or `unknown`. */
function currentCommit() {
  // Without this check, git would describe an unrelated repository that contains the source tree.
  if (!existsSync('.git')) {
    return /^[0-9a-f]+$/.test(archivedCommit) ? archivedCommit.slice(0, abbreviatedLength) : 'unknown';
  }
  const { status, stdout } = spawnSync('git', ['rev-parse', `--short=${abbreviatedLength}`, 'HEAD'], {
    encoding: 'utf8',
  });
  if (status !== 0) return 'unknown';
  // The release check records its results before it builds the archive.
  const changes = spawnSync('git', ['diff', '--quiet', 'HEAD', '--', ':!.ci/release-results.tsv']);
  return stdout.trim() + (changes.status === 0 ? '' : '-dirty');
}
