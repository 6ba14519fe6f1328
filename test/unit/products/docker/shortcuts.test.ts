import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, it } from 'vitest'
import type { Exit } from '../../../../src/plan/exit.ts'
import { errorHints } from '../../../../src/products/errorHints.ts'
import { products } from '../../../../src/procedures/catalog/products.ts'
import { formatPorts } from '../../../../src/products/docker/containerListing.ts'
import { findReplicaPorts } from '../../../../src/products/dtr/containers.ts'
import {
  combineHttpQueries,
  splitCurlOutputIntoQueryResults,
} from '../../../../src/hosts/protocol/httpAnswers.ts'
import type { Json } from '../../../../src/plan/step.ts'
import { indexFactDefinitions } from '../../../../src/workflow/observe/connect.ts'
import { listRecordedVersions, readRecording, recordingsFolder, type Scene } from './engineRecordings.ts'

const facts = indexFactDefinitions(products)
const LEFT_TO_THE_CLIENT = Symbol('left to the client')

function parse(fact: string, args: Json | undefined, exit: Exit): Json | undefined {
  return facts.get(fact)?.parse(exit, args)
}

/** Returns the answer that a fact gets from the output of curl for each URL. */
function answerByShortcut(fact: string, args: Json | undefined, responses: Scene['responses']) {
  const { shortcut } = facts.get(fact)?.probe(args) ?? {}
  const line = { argv: [], env: {}, ...(shortcut && { shortcut }) }
  const [request] = combineHttpQueries([line, line])
  if (!request) throw new Error(`${fact} has no shortcut`)
  const stdout =
    responses[JSON.stringify([fact, args])] ??
    request.urls.map(url => `${responses[url] ?? ''}\n\u0002${url}\n`).join('')
  const [exit] = splitCurlOutputIntoQueryResults(request, { code: 0, stdout, stderr: '' })
  return exit === undefined ? LEFT_TO_THE_CLIENT : parse(fact, args, exit)
}

function respondTo(
  fact: string,
  args: Json | undefined,
  respond: (url: string) => string,
): Scene['responses'] {
  return Object.fromEntries(
    facts
      .get(fact)
      ?.probe(args)
      .shortcut?.urls.map(url => [url, respond(url)]) ?? [],
  )
}

describe.each(listRecordedVersions())('engine %s', version => {
  it.each(Object.entries(readRecording(version).scenes))(
    '%s: the API tells what the client tells',
    (_, scene) => {
      expect(scene.client.length).toBeGreaterThan(2)
      for (const { fact, args, exit } of scene.client)
        expect(answerByShortcut(fact, args, scene.responses), `${fact} ${JSON.stringify(args)}`).toEqual(
          parse(fact, args, exit),
        )
    },
  )

  it.each(Object.entries(readRecording(version).refusals))(
    'an API version that is %s answers no question, and is explained',
    (_, { client, response }) => {
      for (const { fact, args, exit } of client) {
        expect(parse(fact, args, exit), fact).toBeUndefined()
        // A refused `docker info --format` makes the client of 20.10 crash or print no reason.
        if (facts.get(fact)?.probe(args).argv[1] !== 'info')
          expect(errorHints.find(({ pattern }) => pattern.test(exit.stderr))?.hint, fact).toContain(
            'DOCKER_API_VERSION',
          )
        expect(
          answerByShortcut(
            fact,
            args,
            respondTo(fact, args, () => response),
          ),
          fact,
        ).toBe(LEFT_TO_THE_CLIENT)
      }
    },
  )
})

describe('published responses of engines that were not recorded', () => {
  const published = JSON.parse(readFileSync(join(recordingsFolder, 'published.json'), 'utf8')) as {
    readonly [version: string]: readonly { readonly path: string; readonly body: Json }[]
  }
  const leader = { role: 'manager', state: 'ready', reachability: 'reachable', leader: true }
  const nginx = { health: null, image: 'nginx:alpine' }

  it.each<[string, string, Json, Json]>([
    ['17.06.0-ce', 'docker.nodes', {}, [{ hostname: 'swarm-manager', ...leader }]],
    ['17.06.0-ce', 'docker.members', {}, [{ address: '168.0.32.137', os: 'linux' }]],
    ['17.06.0-ce', 'docker.tasks', { id: 'any' }, { running: 1 }],
    ['18.06.1-ce', 'docker.swarm', {}, { state: 'inactive', manager: false, managers: [] }],
    [
      '19.03.11',
      'docker.nodes',
      {},
      [{ role: 'manager', leader: false }, leader, { role: 'worker', reachability: null }],
    ],
    ['19.03.11', 'docker.members', {}, [3, 1, 4].map(last => ({ address: `10.0.232.${last}` }))],
    ['19.03.11', 'docker.services', {}, ['mon_cadvisor', 'mon_node-exporter']],
    ['19.03.11', 'docker.tasks', { id: 'any' }, { running: 1 }],
    [
      '29.7.2',
      'docker.containers',
      { prefix: '' },
      {
        intrus: { up: true, ...nginx },
        web1: { up: false, ...nginx },
        'apirest-netbox-1': { up: true, health: 'healthy' },
      },
    ],
    [
      '29.7.2',
      'docker.container',
      { name: 'web1' },
      { state: 'exited', labels: { 'adminapi.managed': 'true' } },
    ],
  ])('%s: %s', (version, fact, args, expected) => {
    const responses = respondTo(fact, args, url => {
      const { body = [] } = published[version]?.find(({ path }) => path === new URL(url).pathname) ?? {}
      return `HTTP/1.1 200 OK\r\nServer: Docker/${version} (linux)\r\n\r\n${JSON.stringify(body)}`
    })
    expect(answerByShortcut(fact, args, responses)).toMatchObject(expected as object)
  })

  it.each([
    // https://github.com/docker-java/docker-java/pull/856
    '17.06.0-ce-rc1',
    // https://github.com/podman-container-tools/podman/issues/6015
    '19.03.8',
    // The header is the same in every response; see the source of 29.7.2 in published.json.
    '29.7.2',
  ])('%s: the version is in the header of a ping', version => {
    const ping = `HTTP/1.1 200 OK\r\nServer: Docker/${version} (linux)\r\n\r\nOK`
    const answer = answerByShortcut('docker.engine', {}, { 'http://localhost/_ping': ping })
    expect(answer).toEqual({ version, running: true, asWanted: true })
  })

  it('29.7.2: a port that is not published has an empty address, and is left out', () => {
    const containers = published['29.7.2']?.find(({ path }) => path === '/containers/json')?.body as Json[]
    expect(containers.map(formatPorts)).toEqual(['', '', '127.0.0.1:8080->8080/tcp'])
  })
})

describe('responses that are not understood', () => {
  const { client, responses } = readRecording('20.10.24').scenes['manager'] as Scene
  const withBody = (status: string, body: string) => (response: string) =>
    `${response.replace(/ \d{3} .*/, ` ${status}`).split('\r\n\r\n')[0]}\r\n\r\n${body}`

  it.each<[string, (response: string) => string]>([
    ['a refused API version', withBody('400 Bad Request', '{"message":"client version 1.24 is too old"}')],
    ['a plugin that denies access', withBody('403 Forbidden', '{"message":"authorization denied"}')],
    ['a page of a proxy', withBody('404 Not Found', '<html>No such container</html>')],
    ['a later engine', response => response.replace('Server: Docker/20.', 'Server: Docker/30.')],
    ['Podman', response => response.replace('Server: Docker/', 'Server: Libpod/')],
    ['a body that is cut off', response => response.trimEnd().slice(0, -1)],
    ['no response', () => ''],
  ])('%s is left to the client', (_, change) => {
    const changed = Object.fromEntries(Object.entries(responses).map(([url, text]) => [url, change(text)]))
    for (const { fact, args } of client)
      expect(answerByShortcut(fact, args, changed), fact).toBe(LEFT_TO_THE_CLIENT)
  })

  it('a body of another shape never means that something is absent', () => {
    const change = withBody('200 OK', '{"Items":[]}')
    const changed = Object.fromEntries(Object.entries(responses).map(([url, text]) => [url, change(text)]))
    for (const { fact, args } of client)
      expect([LEFT_TO_THE_CLIENT, undefined], fact).toContain(answerByShortcut(fact, args, changed))
  })
})

it('lists ports in the order of the client, which decides between two mappings of one port', () => {
  const port = (IP: string, PublicPort: number) => ({ IP, PublicPort, PrivatePort: 443, Type: 'tcp' })
  const first = (...Ports: readonly Json[]) => findReplicaPorts(formatPorts({ Ports })).httpsPort
  expect(first(port('0.0.0.0', 80), port('0.0.0.0', 443))).toBe(443)
  expect(first(port('::', 1443), port('0.0.0.0', 4443))).toBe(4443)
  expect(first({ PrivatePort: 443, Type: 'tcp' })).toBeNull()
})
