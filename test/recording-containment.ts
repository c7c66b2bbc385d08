/** A Containment that lets the code continue, as on a real cluster, and records what it contained. */
export function recordingContainment() {
  const contained = [];
  return {
    contained,
    contain: (site, error, fields) => void contained.push({ site, message: error.message, ...fields }),
    countOf: (site) => contained.filter((each) => each.site === site).length,
  };
}
