export function suggestFixForWrongType(
  expectedType: string,
  value: unknown,
  sourceText: string,
  exampleHint: string,
): string {
  if (value === null) return `give it a value${exampleHint}, or delete the key`
  if (expectedType === 'string' && (typeof value === 'number' || typeof value === 'boolean'))
    return `quote it: '${sourceText}'`
  if (expectedType === 'boolean' && typeof value === 'string' && /^(yes|on|y)$/i.test(value))
    return 'write true'
  if (expectedType === 'boolean' && typeof value === 'string' && /^(no|off|n)$/i.test(value))
    return 'write false'
  if (expectedType === 'integer' && typeof value === 'string' && /^\d+$/.test(value))
    return `write it without quotes: ${value}`
  if (expectedType === 'array' && typeof value === 'string') return `make it a list: [${value}]`
  return `write ${describeSchemaType(expectedType)}${exampleHint}`
}

/** Translates a JSON Schema type for messages, for example 'array' to 'a list'. */
export function describeSchemaType(type: string): string {
  const names: { [type: string]: string } = {
    string: 'a string',
    integer: 'a whole number',
    number: 'a number',
    boolean: 'true or false',
    array: 'a list',
    object: 'a map',
  }
  // Several allowed types arrive comma-separated, as in 'integer,string'.
  return type
    .split(',')
    .map(name => names[name] ?? name)
    .join(' or ')
}

export function describeValueType(value: unknown): string {
  if (value === null || value === undefined) return 'empty'
  if (Array.isArray(value)) return 'a list'
  if (typeof value === 'object') return 'a map'
  if (typeof value === 'string') return 'a string'
  return typeof value === 'number' ? `the number ${value}` : `the boolean ${value === true}`
}
