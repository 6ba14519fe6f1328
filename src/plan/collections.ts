export function mapValues<From, To>(
  object: { readonly [key: string]: From },
  convert: (value: From, key: string) => To,
): { [key: string]: To } {
  return Object.fromEntries(Object.entries(object).map(([key, value]) => [key, convert(value, key)]))
}

export function visitNestedObjects(value: unknown, visit: (object: object) => void): void {
  if (typeof value !== 'object' || value === null) return
  visit(value)
  for (const child of Object.values(value)) visitNestedObjects(child, visit)
}

/** Looks up a name that a user typed. A plain `object[name]` would also find `constructor` and `toString`. */
export function getOwn<Value>(object: { readonly [key: string]: Value }, name: string): Value | undefined {
  return Object.hasOwn(object, name) ? object[name] : undefined
}

/** Joins the first names, and counts the others: 'a, b and 3 more'. */
export function joinFirstNames(names: readonly string[], limit: number): string {
  if (names.length <= limit) return names.join(', ')
  return `${names.slice(0, limit).join(', ')} and ${names.length - limit} more`
}
