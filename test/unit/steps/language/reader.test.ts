import { beforeAll, describe, expect, it } from 'vitest'
import { createLanguage } from '../../../../src/steps/language/expression.ts'
import { HostScopes } from '../../../../src/steps/language/hostScopes.ts'
import { loadStepTools } from '../../../../src/steps/language/interpreters.ts'
import { splitExpressions, createValueReader } from '../../../../src/steps/language/reader.ts'
import { seen, topologyOf } from '../toy.ts'

const vars = { port: 8080, names: ['a', 'b'], on: true }

describe('words', () => {
  beforeAll(loadStepTools)
  const read = () =>
    createValueReader(createLanguage(vars), new HostScopes(topologyOf([], { vars }), seen).of('m1'))

  it('are taken apart with texts and maps inside expressions', () => {
    expect(splitExpressions('a ${{ "}}" }} b ${{ {"x": {"y": 1}}.x }}', [])).toEqual([
      'a ',
      { expression: '"}}"' },
      ' b ',
      { expression: '{"x": {"y": 1}}.x' },
    ])
    expect(() => splitExpressions('x ${{ host.name }', ['file', 'content'])).toThrow("without '}}'")
    expect(splitExpressions('$HOME ${x} {{ y }}', [])).toEqual(['$HOME ${x} {{ y }}'])
  })

  it('become texts, and keep their type where they are one expression', () => {
    expect(read().text('on ${{ host.name }}:${{ vars.port }} ${{ vars.on }}', [])).toBe('on m1:8080 true')
    expect(read().number('${{ vars.port + 1 }}', [])).toBe(8081)
    expect(read().number(22, [])).toBe(22)
    expect(read().plain('${{ vars.names }}', [])).toEqual(['a', 'b'])
    expect(read().plain('${{ vars.on }}', [])).toBe(true)
    expect(read().list(['x', '${{ vars.names }}', '${{ vars.port }}'], [])).toEqual(['x', 'a', 'b', '8080'])
    expect(read().text('${{ "${{" }}', [])).toBe('${{')
  })

  it('keep secrets as references', () => {
    expect(read().value('${{ secret("env:X") }}', [])).toEqual({ secret: 'env:X' })
    expect(read().value('user=${{ host.user }} pass=${{ secret("env:X") }}\n', [])).toEqual({
      join: ['user=', 'root', ' pass=', { secret: 'env:X' }, '\n'],
    })
    expect(() => read().text('${{ secret("env:X") }}', ['command', 'argv', 0])).toThrow(
      'a secret is not allowed here',
    )
    expect(() => read().plain('x${{ secret("env:X") }}', [])).toThrow('cannot be part of a longer string')
    expect(() => read().plain('x${{ secret("env:X") }}', [])).toThrow(
      expect.objectContaining({ help: expect.stringContaining('in the step or template') as string }),
    )
    expect(() => read().list(['${{ [secret("env:X")] }}'], [])).toThrow('a secret is not allowed here')
  })

  it('refuse lists where one text is wanted, and texts where a number is', () => {
    expect(() => read().text('${{ vars.names }}', [])).toThrow('is a list')
    expect(() => read().text('x ${{ vars.names }}', [])).toThrow('is a list')
    expect(() => read().number('${{ host.name }}', [])).toThrow('not a whole number')
    expect(() => read().condition('vars.port', ['when'])).toThrow('does not evaluate to true or false')
  })
})
