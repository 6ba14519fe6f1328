// Random edits of a stack's Compose files. Many choices are other spellings of the same thing, or spell out a default.
import { Document } from 'yaml'

export const registry = '127.0.0.1:5001'
export const images = [`${registry}/tiny:1`, `${registry}/tiny:2`] as const

const check = { interval: '3s', timeout: '20s' }
const fit = ['node.role == manager', 'node.labels.zone==a', 'node.hostname != other']

/** The values that each key of service number `n` may have, beside none. Every one of them lets its tasks run. */
const listChoices = (n: number): { readonly [key: string]: readonly unknown[] } => ({
  command: [
    'sleep 1d',
    ['sleep', '1d'],
    `sleep  "1"'d' # a day`,
    'sleep ${DAYS}d',
    `sh -c "sleep 2d; echo \\"$$A\\""`,
    [],
  ],
  entrypoint: ["sh -c 'sleep 1d'", ['sh', '-c', 'sleep 1d'], ['sh', '-c', 'sleep 2d'], ''],
  environment: [
    { A: '1', B: 'two' },
    ['B=two', 'A=1'],
    { A: 1, B: '${WORD}' },
    { A: 1, B: '${UNSET:-two}' },
    { A: 1.5, A1: '' },
    ['WORD', 'UNSET'],
    { WORD: '', UNSET: null },
    { FILE: 'first' },
    {},
  ],
  env_file: ['first.env', ['first.env'], ['first.env', 'second.env'], ['second.env', 'first.env']],
  labels: [{ a: 'b' }, ['a=b'], ['a'], { a: null }, {}],
  hostname: ['box', '{{.Task.Slot}}-box', ''],
  user: ['0', '1000:1000'],
  working_dir: ['/', '/bin'],
  init: [false, true],
  tty: [false, true, '${NO}'],
  stdin_open: [false, true],
  read_only: [false],
  isolation: ['default'],
  stop_signal: ['SIGKILL', 'KILL'],
  stop_grace_period: ['10s', '1m', '60s', '0s'],
  cap_add: [['NET_ADMIN'], ['cap_net_admin'], ['SYS_TIME', 'NET_ADMIN'], ['NET_ADMIN', 'SYS_TIME'], []],
  cap_drop: [['NET_ADMIN'], ['MKNOD'], ['ALL', 'MKNOD'], ['ALL']],
  sysctls: [{ 'net.core.somaxconn': 512 }, ['net.core.somaxconn=512'], ['net.core.somaxconn=256']],
  ulimits: [
    { nofile: 1000 },
    { nofile: { soft: 1000, hard: 1000 } },
    { nofile: { soft: 500, hard: 1000 }, core: 0 },
  ],
  dns: ['127.0.0.2', ['127.0.0.2'], ['127.0.0.3', '127.0.0.2'], ['127.0.0.2', '127.0.0.3'], []],
  dns_search: ['lab', ['lab']],
  extra_hosts: [
    ['a:127.0.0.2', 'b:127.0.0.3'],
    ['b:127.0.0.3', 'a:127.0.0.2'],
    { b: '127.0.0.3', a: '127.0.0.2' },
  ],
  healthcheck: [
    { ...check, test: 'true' },
    { ...check, test: ['CMD-SHELL', 'true'], interval: '3000ms' },
    { ...check, test: ['CMD', 'true'], retries: 5 },
    { disable: true },
    { test: ['NONE'] },
    {},
  ],
  logging: [
    { driver: 'json-file' },
    { driver: 'json-file', options: {} },
    { options: { 'max-size': '1m' } },
    { driver: 'none' },
  ],
  ports: [
    [`${8000 + n}:80`],
    [{ target: 80, published: 8000 + n }],
    [`${8000 + n}:80/tcp`, `${8100 + n}:81`],
    [`${8100 + n}:81`, `${8000 + n}:80`],
    [`${8000 + n}:80/udp`, `${8000 + n}:80`],
    [`${8000 + n}:80`, `${8000 + n}:80/udp`],
    [{ target: 80, mode: 'host' }],
    ['80-81'],
    [80, 81],
  ],
  volumes: [
    ['data:/data'],
    [{ type: 'volume', source: 'data', target: '/data' }],
    ['data:/data:rw', '/etc/hostname:/name:ro'],
    ['/etc/hostname:/name:ro,z', 'data:/data'],
    ['data:/data:nocopy', 'named:/named'],
    ['/scratch'],
    ['/srv:/srv:rprivate'],
    [{ type: 'bind', source: '/srv', target: '/srv', bind: {}, consistency: 'cached' }],
    ['/srv:/srv'],
    [{ type: 'tmpfs', target: '/tmp', tmpfs: { size: 100_000 } }],
  ],
  networks: [
    ['default'],
    ['back'],
    { back: null },
    { back: { aliases: ['other'] } },
    ['back', 'default'],
    ['default', 'back'],
  ],
  secrets: [
    ['one'],
    [{ source: 'one', target: 'one', mode: 0o444, uid: '0' }],
    ['two', 'one'],
    ['one', 'two'],
    [{ source: 'one', mode: 0o400 }],
  ],
  configs: [['text'], [{ source: 'text' }], [{ source: 'text', target: '/text' }]],
  restart: ['no', 'always', 'unless-stopped', 'on-failure:2'],
  depends_on: [['s0']],
  container_name: [`box${n}`],
  expose: [[80]],
  tmpfs: ['/run'],
  'x-note': ['hello'],
  'deploy.mode': ['replicated'],
  'deploy.replicas': [0, 1, 2, '${DAYS}'],
  'deploy.labels': [{ a: 'b' }, ['a=b'], ['a=c']],
  'deploy.endpoint_mode': ['vip'],
  'deploy.resources': [
    {},
    { limits: {} },
    { limits: { memory: '64M' } },
    { limits: { memory: '65536kb' } },
    { limits: { cpus: '0.5', pids: 100 } },
    { limits: { cpus: '.50', pids: 100 } },
    { reservations: { memory: '8m', cpus: '0.01' } },
  ],
  'deploy.restart_policy': [
    {},
    { condition: 'any' },
    { delay: '5s' },
    { delay: '0s' },
    { condition: 'on-failure', max_attempts: 2 },
  ],
  'deploy.update_config': [
    {},
    { parallelism: 1 },
    { parallelism: 0 },
    { order: 'start-first' },
    { monitor: '1s', failure_action: 'rollback' },
  ],
  'deploy.rollback_config': [{}, { order: 'stop-first' }, { delay: '1s' }],
  'deploy.placement': [
    {},
    { constraints: fit },
    { constraints: fit.toReversed() },
    { constraints: fit.slice(0, 1), max_replicas_per_node: 9 },
    { preferences: [{ spread: 'node.labels.zone' }] },
  ],
})

/** The values that a second file may give. It is merged into the first. */
const overrides: readonly unknown[] = [
  { 'x-note': 'nothing' },
  { environment: { A: '1' } },
  { environment: ['C=3'], labels: ['a=b'] },
  { tty: false, init: false, environment: { A: '', B: null }, labels: { a: '' } },
  { entrypoint: "sh -c 'sleep 3d'", deploy: { replicas: 0 } },
  { volumes: ['named:/also'], secrets: ['two'], networks: { back: { aliases: ['third'] } } },
  { dns: '127.0.0.4', cap_add: ['SYS_TIME'] },
  { deploy: { replicas: 1, resources: { limits: { memory: '64M' } } } },
  { deploy: { update_config: { parallelism: 0 }, placement: { constraints: ['node.role!=worker'] } } },
]

export const variables = { DAYS: '1', WORD: 'two', NO: 'false' }
export const otherFiles: { readonly [path: string]: string } = {
  'first.env': '\uFEFF# a comment\r\nFILE=first\r\n  A=1\r\nWORD\r\nUNSET\r\n',
  'second.env': 'FILE="second" \nB=two',
  'content.txt': 'text\n',
}
const top = {
  networks: { back: null },
  volumes: { data: null, named: { name: 'kept', driver: 'local', labels: ['a=b'] } },
  secrets: { one: { file: 'content.txt' }, two: { file: './content.txt' } },
  configs: { text: { file: 'content.txt' } },
}

/** A stack of independent services, so that one deployment tries an edit of each. */
export function createEditedStack(count: number, random: () => number) {
  const pick = <Item>(items: readonly Item[]): Item => items[Math.floor(random() * items.length)] as Item
  const services = Array.from({ length: count }, (_, n) => ({
    name: `s${n}`,
    choices: { ...listChoices(n), image: images, override: overrides } as ReturnType<typeof listChoices>,
    values: new Map<string, unknown>([['image', images[0]]]),
  }))
  const write = (part: object): string => {
    const text = String(new Document({ version: '3.9', ...part }, { compat: 'yaml-1.1' }))
    return random() < 0.3 ? `\uFEFF${text.replaceAll('\n', '\r\n')}` : text
  }
  return {
    /** Changes one key of each service, or now and then two. Answers what it did, by service. */
    edit: () =>
      new Map(
        services.map(({ name, choices, values }) => {
          const edits = Array.from({ length: random() < 0.2 ? 2 : 1 }, () => {
            // Keys that are set are drawn more often, and so is the next choice, which is most alike.
            const weighted = Object.entries(choices).flatMap(([key, all]) => all.map(() => key))
            const key = pick(random() < 0.6 && values.size > 4 ? [...values.keys()] : weighted)
            const old = values.get(key)
            const all = [...(choices[key] ?? []), ...(key === 'image' ? [] : [undefined])]
            const near = [-1, 1].map(step => all.at((all.indexOf(old) + step) % all.length))
            const value = pick(random() < 0.6 ? near : all.filter(one => one !== old))
            if (value === undefined) values.delete(key)
            else values.set(key, value)
            return `${key}: ${JSON.stringify(old)} → ${JSON.stringify(value)}`
          })
          return [name, edits.join(' and ')]
        }),
      ),
    listFiles() {
      const [first, second] = [new Document({}), new Document({})]
      for (const { name, values } of services)
        for (const [key, value] of values)
          if (key === 'override') second.setIn([name], value)
          else first.setIn([name, ...key.split('.')], value)
      return [
        { path: 'stack.yml', text: write({ services: first.toJS() as object, ...top }) },
        { path: 'override.yml', text: write({ services: second.toJS() as object }) },
      ]
    },
  }
}
