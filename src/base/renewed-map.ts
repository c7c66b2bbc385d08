const usesPerRenewal = 16;
/** A larger map is not copied. Most of its entries are probably long-lived. */
const renewedSizeMax = 1024;

/**
 * Returns `map`, or a copy of it at every 16th use. The caller replaces its map with the result, at a time when
 * it is not iterating over it.
 *
 * This is for a map that holds each request briefly. V8 rebuilds such a map's table every few insertions. Once
 * one table is in the old generation, so are all its successors, and each keeps its values alive until the next
 * full collection. Nearly every request would then be moved to the old generation. A copy is young again.
 */
export function renewedMap<K, V>(map: Map<K, V>, uses: number): Map<K, V> {
  return uses % usesPerRenewal === 0 && map.size <= renewedSizeMax ? new Map(map) : map;
}
