/**
 * Returns a warning if this version of Node.js no longer gets security fixes.
 *
 * @param {string} version such as 26.1.0
 * @param {Date} now
 */
export function endOfLifeWarning(version, now) {
  const major = Number.parseInt(version, 10);
  // Node.js has one release a year, which is supported until April three years later.
  const end = `${2003 + major}-04-30`;
  if (now <= new Date(end)) return undefined;
  return (
    `the security fixes of Node.js ${major}, including those for TLS, ended on ${end}: ` +
    'for production hosts, pass a maintained LTS version with --node PATH'
  );
}
