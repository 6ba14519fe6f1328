/**
 * Returns a sublist that still fails, and from which no single item can be left out. Tries to drop large pieces first
 * (delta debugging).
 * @param findFailing returns the items up to the one that failed, or undefined if all pass
 */
export async function shrink<T>(
  items: readonly T[],
  findFailing: (items: readonly T[]) => Promise<readonly T[] | undefined>,
): Promise<readonly T[]> {
  let shortest = items
  for (let size = Math.ceil(items.length / 2); size > 0;) {
    const before = shortest.length
    for (let from = 0; from < shortest.length;) {
      const failing = await findFailing(shortest.toSpliced(from, size))
      if (failing) shortest = failing
      else from += size
    }
    if (size > 1) size = Math.ceil(Math.min(size, shortest.length) / 2)
    else if (shortest.length === before) break
  }
  return shortest
}
