import { describe, expect, it } from 'vitest'
import {
  compareServices,
  describeRestart,
} from '../../../../../src/products/stacks/compose/compareServices.ts'
import { readStack } from '../../../../../src/products/stacks/compose/readStack.ts'
import { normalizeSpec, type ServiceSpec } from '../../../../../src/products/stacks/compose/spec.ts'

function toSpec(keys: string): ServiceSpec {
  const text = `services: { web: { ${keys.includes('image') ? '' : 'image: nginx, '}${keys} } }`
  const files = [{ path: 'stack.yml', text }]
  const reading = readStack({ name: 'shop', files, variables: {}, directory: '/', readFile: () => undefined })
  if ('problems' in reading) throw new Error(JSON.stringify(reading.problems))
  return normalizeSpec(reading.stack.services[0]?.spec as ServiceSpec)
}

const AWAY = 'tasks restart 1 at a time; the service is down meanwhile'
const three = (keys: string): string => `deploy: { replicas: 3, ${keys} }`

describe('an edit of a service', () => {
  it.each([
    ['', 'image: nginx:1', 'image: nginx:latest → nginx:1', AWAY],
    ['', 'deploy: { replicas: 3 }', 'replicas: 1 → 3', 'no task restarts'],
    ['', 'deploy: { replicas: 0 }', 'replicas: 1 → 0', 'all tasks stop'],
    ['environment: [A=1, B=1]', 'environment: [B=2, C=1]', 'environment: adds C; changes B; removes A', AWAY],
    ['ports: [80:80]', 'ports: [53:53/udp]', 'ports: adds 53:53/udp; removes 80:80', AWAY],
    ['volumes: [/aa, /bb]', 'volumes: [/bb, /aa]', 'mounts: in another order', AWAY],
    ['', 'stop_grace_period: 10s', 'stop_grace_period: is set', AWAY],
    ['', 'deploy: { labels: [a=b] }', 'service labels: adds a', 'no task restarts'],
    [
      three(''),
      three('resources: { limits: { memory: 1g } }'),
      'limits: none → 1024 MiB',
      'tasks restart 1 at a time',
    ],
    [
      three('update_config: { parallelism: 0 }'),
      `user: a, ${three('update_config: { parallelism: 0 }')}`,
      'user: is set',
      'tasks restart all at once; the service is down meanwhile',
    ],
    [
      'deploy: { update_config: { order: start-first } }',
      'tty: true, deploy: { update_config: { order: start-first } }',
      'tty: is set',
      'tasks restart 1 at a time',
    ],
  ])('from { %s } to { %s } is told as "%s"', (from, to, change, restart) => {
    const difference = compareServices(toSpec(from), toSpec(to))
    expect(difference.changes.map(({ name, text }) => `${name}: ${text}`)).toEqual([change])
    expect(describeRestart(difference)).toBe(restart)
  })

  it('is none if only the spelling differs', () => {
    const long =
      'image: docker.io/library/nginx:latest, command: [a, b c], ports: [{ target: 80, published: 8000 }]'
    expect(toSpec(long)).toEqual(toSpec(`command: a "b c", ports: ['8000:80/tcp'], networks: [default]`))
  })

  it('prints no value that may be a password', () => {
    const keys = `environment: [A=X], command: X, entrypoint: X, labels: [a=X], healthcheck: { test: X },
      logging: { options: { a: X } }, deploy: { labels: [a=X] }`
    const { changes } = compareServices(
      toSpec(keys.replaceAll('X', 'hunter1')),
      toSpec(keys.replaceAll('X', 'hunter2')),
    )
    expect(changes).toHaveLength(7)
    expect(JSON.stringify(changes)).not.toContain('hunter')
  })

  it('restarts for a new constraint only the tasks whose nodes do not meet it', () => {
    const [old, next] = [
      toSpec(''),
      toSpec('deploy: { placement: { constraints: [node.labels.zone == A] } }'),
    ]
    const restartsIn = (zone: string) =>
      compareServices(old, next, [{ placement: {}, node: { labels: { zone } } }]).restarts
    expect([restartsIn('a'), restartsIn('b'), compareServices(old, next).restarts]).toEqual([
      false,
      true,
      undefined,
    ])
  })

  it('is refused if it changes the mode', () => {
    expect(compareServices(toSpec(''), toSpec('deploy: { mode: global }')).refusal).toContain('mode change')
  })
})
