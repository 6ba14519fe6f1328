import { expect, it } from 'vitest'
import type { Fact } from '../../../../src/plan/fact.ts'
import { containerFact, volumeFact } from '../../../../src/products/docker/facts.ts'
import { nodeLabelsFact } from '../../../../src/products/docker/swarmFacts.ts'
import { findHintForErrorOutput } from '../../../../src/products/errorHints.ts'
import { certificateFilesFact } from '../../../../src/products/ucp/facts.ts'
import { customCertificateFact } from '../../../../src/products/ucp/customCertificate.ts'

const args = { name: 'x', port: '443' }
const refusal = (message: string) => ({
  code: 1,
  stdout: '',
  stderr: `Error response from daemon: ${message}\n`,
})

it.each<[string, Fact]>([
  ['volume x not found', volumeFact],
  ['get x: no such volume', volumeFact],
  ['volume ucp-controller-server-certs not found', certificateFilesFact],
  ['volume ucp-controller-server-certs not found', customCertificateFact],
  ['node x not found', nodeLabelsFact],
])('"%s" means that the object is missing', (message, fact) => {
  expect(fact.parse(refusal(message), args)).toBeNull()
})

it.each<Fact>([volumeFact, containerFact])('$name takes the status of the API, whatever its words', fact => {
  const answer = (status: number, message: string) => {
    const headers = new Map([['server', 'Docker/29.5.2 (linux)']])
    const exit = fact
      .probe(args)
      .shortcut?.convertResponsesToExit([{ url: '', status, headers, body: JSON.stringify({ message }) }], {
        preface: '',
        env: {},
      })
    return exit && fact.parse(exit, args)
  }
  expect(answer(404, 'words of a later engine')).toBeNull()
  expect(answer(500, 'the driver failed: no such volume, no such container')).toBeUndefined()
})

it.each([
  [
    'failed to connect to the docker API at unix:///var/run/docker.sock; check if the path is correct',
    'not running',
  ],
  [
    'permission denied while trying to connect to the docker API at unix:///var/run/docker.sock',
    'docker group',
  ],
  ['failed to resolve reference "r.example/a:1": r.example/a:1: not found', 'not in that repository'],
  ['failed to resolve reference "r.example/a:1": dial tcp: lookup r.example: no such host', 'DNS name'],
  ['--firewall-backend=nftables is incompatible with swarm mode', 'remove "firewall-backend"'],
])('"%s" is explained', (line, hint) => {
  expect(findHintForErrorOutput([line])).toContain(hint)
})
