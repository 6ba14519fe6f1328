import { describe, expect, it } from 'vitest'
import { products } from '../../../src/catalog/index.ts'
import { formatPorts } from '../../../src/catalog/docker/containerListing.ts'
import { findPublishedPort } from '../../../src/catalog/dtr/containers.ts'
import {
  combineHttpQueries,
  splitCurlOutputIntoQueryResults,
} from '../../../src/hosts/protocol/httpAnswers.ts'
import type { Exit } from '../../../src/plan/fact.ts'
import type { Json } from '../../../src/plan/step.ts'
import { indexFactDefinitions } from '../../../src/workflow/reach/connect.ts'
import { listRecordedVersions, readRecording, type Scene } from './engineRecordings.ts'

const facts = indexFactDefinitions(products)
const LEFT_TO_THE_CLIENT = Symbol('left to the client')

function parse(fact: string, args: Json | undefined, exit: Exit): Json | undefined {
  return facts.get(fact)?.parse(exit, args)
}

/** Returns the answer that a fact gets from the output of curl for each URL. */
function answerByShortcut(fact: string, args: Json | undefined, responses: Scene['responses']) {
  const { shortcut } = facts.get(fact)?.probe(args) ?? {}
  const [request] = combineHttpQueries([{ argv: [], env: {}, ...(shortcut && { shortcut }) }])
  if (!request) throw new Error(`${fact} has no shortcut`)
  const stdout = request.urls.map(url => `${responses[url] ?? ''}\n\u0002${url}\n`).join('')
  const [exit] = splitCurlOutputIntoQueryResults(request, { code: 0, stdout, stderr: '' })
  return exit === undefined ? LEFT_TO_THE_CLIENT : parse(fact, args, exit)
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
  const first = (...Ports: readonly Json[]) => findPublishedPort(formatPorts({ Ports }), 443)
  expect(first(port('0.0.0.0', 80), port('0.0.0.0', 443))).toBe(443)
  expect(first(port('::', 1443), port('0.0.0.0', 4443))).toBe(4443)
  expect(first({ PrivatePort: 443, Type: 'tcp' })).toBeNull()
})
