import { describe, expect, it } from 'vitest'
import { readStack, type StackSource } from '../../../../../src/products/stacks/compose/readStack.ts'
import { refusedFiles } from '../../../../support/composeRefusals.ts'

function read(texts: readonly string[], more: Partial<StackSource> = {}) {
  const files = texts.map((text, i) => ({ path: `${i + 1}.yml`, text }))
  return readStack({
    name: 'shop',
    files,
    variables: {},
    directory: '/srv/shop',
    readFile: () => undefined,
    ...more,
  })
}

function readValid(texts: readonly string[], more: Partial<StackSource> = {}) {
  const reading = read(texts, more)
  if ('problems' in reading) throw new Error(JSON.stringify(reading.problems))
  return { ...reading.stack, container: reading.stack.services[0]?.spec.TaskTemplate.ContainerSpec }
}

const web = (keys: string): string => `version: '3.8'\nservices:\n  web:\n    image: nginx\n    ${keys}\n`

describe('a Compose file that Docker refuses', () => {
  it.each(refusedFiles)('is refused at line $line: $reason', ({ text, line, reason }) => {
    for (const saved of [text, text.replaceAll('\n', '\r\n')])
      expect(read([saved])).toEqual({
        problems: [{ file: '1.yml', line, message: expect.stringContaining(reason) as string }],
      })
  })

  it('is named among several, and a key from an anchor by its own line', () => {
    const second = "version: '3.8'\nx-base: &base\n  secrets: [token]\nservices:\n  web:\n    <<: *base\n"
    expect(read([web(''), second])).toMatchObject({ problems: [{ file: '2.yml', line: 3 }] })
  })

  it('may be one whose aliases multiply or contain themselves', () => {
    const levels = Array.from({ length: 30 }, (_, i) => `x-${i + 1}: &a${i + 1} [*a${i}, *a${i}]`)
    for (const text of ['x-a: &a [*a]', ['x-0: &a0 1', ...levels].join('\n')])
      expect(read([text])).toMatchObject({
        problems: [{ message: expect.stringContaining('aliasing') as string }],
      })
  })

  it.each([
    ['no-break', web('user:\u00A0shop\n    init: true')],
    ['excessive nesting', web(`command: ${'['.repeat(20_000)}${']'.repeat(20_000)}`)],
  ])('is refused with its cause: %s', (cause, text) => {
    expect(JSON.stringify(read([text]))).toContain(cause)
  })

  it('is not one whose lines end with a carriage return alone', () => {
    expect(readValid([web('user: shop').replaceAll('\n', '\r')]).container?.User).toBe('shop')
  })

  it('does not have a line of its env file quoted', () => {
    const problems = read([web('env_file: a.env')], { readFile: () => 'A=1\nmy hunter2\n' })
    expect(JSON.stringify(problems)).toMatch(/a\.env.*line 2/)
    expect(JSON.stringify(problems)).not.toContain('hunter2')
  })
})

describe('a Compose file that Docker takes', () => {
  it('has the keys named that a swarm ignores, and the variables without a value', () => {
    const { ignored, unsetVariables } = readValid([
      web('restart: always\n    privileged: true\n    depends_on: [db]\n    user: $A${B:-1}$$C'),
    ])
    expect(ignored).toEqual([
      { file: '1.yml', line: 6, message: 'a swarm ignores privileged of service web' },
      { file: '1.yml', line: 7, message: 'a swarm ignores depends_on of service web' },
    ])
    expect(unsetVariables).toEqual(['A'])
  })

  it('is read with octal modes, paths from its folder, and variables for empty values', () => {
    const keys =
      'volumes: [./www:/www:ro]\n    environment: [A, B=, C]\n    secrets: [{ source: s, mode: 0440 }]'
    const text = `${web(keys)}secrets: { s: { file: s.txt } }\n`
    expect(readValid([text], { variables: { A: '1', B: '2' } }).container).toMatchObject({
      Image: 'nginx:latest',
      Env: ['A=1', 'B=2', 'C'],
      Mounts: [{ Type: 'bind', Source: '/srv/shop/www', Target: '/www', ReadOnly: true }],
      Secrets: [{ SecretName: 'shop_s', File: { Name: 's', Mode: 0o440 } }],
    })
  })
})

describe("the version of Docker's client", () => {
  it.each([
    [web('read_only: yes'), '27.5', '28.0'],
    [web('restart: no'), '28.0', '27.5'],
    [web('user: a\n    user: b'), '27.5', '28.0'],
    ['services: { web: { image: nginx } }', '23.0', '20.10'],
    [web(''), '19.03', '18.09'],
  ])('decides on %j: %s takes it, and %s does not', (text, taking, refusing) => {
    expect(read([text], { client: taking })).toHaveProperty('stack')
    expect(read([text], { client: refusing })).toHaveProperty('problems')
    expect(read([text])).toHaveProperty('stack')
  })

  it('decides whether a later file replaces or extends a command, and sorts the mounts', () => {
    const texts = [web('command: a\n    volumes: [/two, /one]'), web('command: b')]
    expect(readValid(texts, { client: '20.10' }).container).toMatchObject({
      Args: ['a', 'b'],
      Mounts: [{ Target: '/two' }, { Target: '/one' }],
    })
    expect(readValid(texts, { client: '23.0' }).container).toMatchObject({
      Args: ['b'],
      Mounts: [{ Target: '/one' }, { Target: '/two' }],
    })
  })

  it('decides whether an empty list of name servers is stored', () => {
    expect(readValid([web('dns: []')], { client: '20.10' }).container?.['DNSConfig']).toEqual({})
    expect(readValid([web('dns: []')], { client: '29.4' }).container).not.toHaveProperty('DNSConfig')
    expect(readValid([web(''), web('dns: []')], { client: '20.10' }).container).not.toHaveProperty(
      'DNSConfig',
    )
  })

  it('decides whether capabilities are passed on', () => {
    const { container, ignored } = readValid([web('cap_add: [NET_ADMIN]')], { client: '19.03' })
    expect(container).not.toHaveProperty('CapabilityAdd')
    expect(ignored).toMatchObject([{ line: 5 }])
  })
})
