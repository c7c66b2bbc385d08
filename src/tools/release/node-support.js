/**
 * Returns a warning if this version of Node.js no longer gets security fixes.
 *
 * @param {string} version such as 24.1.0
 * @param {Date} now
 */
export function endOfLifeWarning(version, now) {
  const major = Number.parseInt(version, 10);
  const end = endOfLife(major);
  if (now <= new Date(end)) return undefined;
  return (
    `the security fixes of Node.js ${major}, including those for TLS, ended on ${end}: ` +
    'for production hosts, pass a maintained LTS version with --node PATH'
  );
}

/**
 * Returns the last day of support in Node's release schedule. Up to version 26 there are two releases a year,
 * and only the even ones have long-term support. From 27 there is one a year.
 *
 * @param {number} major
 */
function endOfLife(major) {
  if (major > 26) return `${2003 + major}-04-30`;
  return major % 2 === 0 ? `${2016 + major / 2}-04-30` : `${2013 + (major + 1) / 2}-06-01`;
}
