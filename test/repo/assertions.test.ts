import { readdirSync, readFileSync } from 'node:fs'
import { type Argument, parseSync, Visitor } from 'oxc-parser'
import { expect, it } from 'vitest'

/** Offsets of regular expressions that are values of `expected`. Those inside a call, as in `expect.stringMatching`, are not. */
function findBarePatterns(expected: Argument | null): readonly number[] {
  if (expected === null) return []
  switch (expected.type) {
    case 'Literal':
      return 'regex' in expected ? [expected.start] : []
    case 'NewExpression':
      return expected.callee.type === 'Identifier' && expected.callee.name === 'RegExp'
        ? [expected.start]
        : []
    case 'ObjectExpression':
      return expected.properties.flatMap(one => findBarePatterns(one.type === 'Property' ? one.value : one))
    case 'ArrayExpression':
      return expected.elements.flatMap(findBarePatterns)
    case 'SpreadElement':
      return findBarePatterns(expected.argument)
    case 'ConditionalExpression':
      return [expected.consequent, expected.alternate].flatMap(findBarePatterns)
    case 'LogicalExpression':
      return findBarePatterns(expected.right)
    case 'ParenthesizedExpression':
    case 'TSAsExpression':
      return findBarePatterns(expected.expression)
    default:
      return []
  }
}

/** `toMatchObject` takes a regular expression for an object without keys, which every value matches. */
function listEmptyAssertions(path: string, source: string): readonly string[] {
  if (!source.includes('toMatchObject')) return []
  const offsets: number[] = []
  new Visitor({
    CallExpression({ callee, arguments: [expected = null] }) {
      if (callee.type !== 'MemberExpression' || callee.property.type !== 'Identifier') return
      if (callee.property.name === 'toMatchObject') offsets.push(...findBarePatterns(expected))
    },
  }).visit(parseSync(path, source).program)
  return offsets.map(offset => `${path}:${source.slice(0, offset).split('\n').length}`)
}

it.each([
  ['{ a: /x/ }', 1],
  ['[{ a: { b: [/x/, new RegExp(y)] } }]', 2],
  ['{ ...(c && { a: d ? (/x/ as unknown) : 1 }) }', 1],
  ["{ a: expect.stringMatching(/x/) as string, b: '/x/' }", 0],
])('finds the bare regular expressions in toMatchObject(%s)', (expected, count) => {
  expect(listEmptyAssertions('a.ts', `expect(a).toMatchObject(${expected})`)).toHaveLength(count)
})

it('has no bare regular expression in toMatchObject: write expect.stringMatching(/…/)', () => {
  const paths = readdirSync('test', { recursive: true, encoding: 'utf8' }).filter(path =>
    path.endsWith('.ts'),
  )
  expect(paths.length).toBeGreaterThan(500)
  expect(
    paths.flatMap(path => listEmptyAssertions(`test/${path}`, readFileSync(`test/${path}`, 'utf8'))),
  ).toEqual([])
})
