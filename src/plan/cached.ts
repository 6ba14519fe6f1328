interface Cache<Key, Value> {
  get(key: Key): Value | undefined
  set(key: Key, value: Value): unknown
}

export function getOrCompute<Key, Value>(
  cache: Cache<Key, Value>,
  key: Key,
  compute: () => NoInfer<Value>,
): Value {
  const cached = cache.get(key)
  if (cached !== undefined) return cached
  const value = compute()
  cache.set(key, value)
  return value
}

/** Caches a pure function of two objects by their identities. Callers share its results, so they must not change them. */
export function cacheByPair<First extends object, Second extends object, Value>(
  compute: (first: First, second: Second) => Value,
): (first: First, second: Second) => Value {
  const cache = new WeakMap<First, WeakMap<Second, Value>>()
  return (first, second) => {
    const values = getOrCompute(cache, first, () => new WeakMap())
    return getOrCompute(values, second, () => compute(first, second))
  }
}

const MAX_CACHED_TEXTS = 500

/** Caches a pure function of a text. Callers share its results, so they must not change them. */
export function cacheByText<Value>(compute: (text: string) => Value): (text: string) => Value {
  const cache = new Map<string, Value>()
  return text => {
    if (cache.size > MAX_CACHED_TEXTS) cache.clear()
    return getOrCompute(cache, text, () => compute(text))
  }
}
