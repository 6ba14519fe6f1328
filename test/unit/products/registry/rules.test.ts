import { expect, it } from 'vitest'
import { checkPlaybookRules } from '../../../../src/procedures/catalog/rules.ts'
import type { Topology } from '../../../../src/playbook/topology.ts'
import { example } from '../dtr/onSimulator.ts'

const topology = example('registry-ha')
const { registry, loadBalancer } = topology
if (!registry || loadBalancer?.kind !== 'haproxy') throw new Error('registry-ha has both')
const { certificates: _c, ...plain } = registry
const { users: _u, ...open } = registry
const { registry: front, ...bare } = loadBalancer
const swift: Topology['storage'] = {
  ...{ kind: 'swift', authUrl: 'https://swift.example.com/v3', username: 'images', container: 'images' },
  password: { secret: 'env:SWIFT' },
}
const file = { file: 'files/ca.pem', sha256: '' }
const byKeys = {
  ...{ realm: 'https://auth.example.com/token', service: 'registry.example.com', issuer: 'auth.example.com' },
  account: { username: 'runbook', password: { secret: 'env:TOKEN' } },
}
const tokenServer = { ...byKeys, rootCertBundle: file }
const mirrors = { ...topology, registry: { ...registry, mirrorOf: { url: 'https://registry-1.docker.io' } } }
const accepts = [{ code: 'RB1005', reason: 'the network keeps others out' }]

it.each<[string, Topology, string[]]>([
  ['nothing of the example', topology, []],
  [
    'mirrors on GCS',
    { ...mirrors, storage: { kind: 'gcs', bucket: 'b', rootDirectory: '', keyFile: { secret: 'env:K' } } },
    ['error RB1003'],
  ],
  [
    'mirrors on a bad NFS URL',
    { ...mirrors, storage: { kind: 'nfs', url: 'nfs://server' } },
    ['error RB1007'],
  ],
  ['members with a disk each', { ...topology, storage: { kind: 'local' } }, ['error RB1001']],
  [
    'one member with its own disk',
    { ...topology, registry: { ...registry, hosts: ['r1'] }, storage: { kind: 'local' } },
    [],
  ],
  [
    'DTR beside it',
    { ...topology, dtr: example('dtr-ha').dtr as NonNullable<Topology['dtr']> },
    ['error RB1002'],
  ],
  [
    'a store without a driver',
    { ...topology, storage: { kind: 'gcs', bucket: 'b', rootDirectory: '', keyFile: { secret: 'env:K' } } },
    ['error RB1003'],
  ],
  ['plain HTTP', { ...topology, registry: plain }, ['error RB1004']],
  [
    'plain HTTP in a disposable copy',
    { ...topology, registry: plain, copy: { disposable: true } },
    ['warning RB1004'],
  ],
  ['no users', { ...topology, registry: open }, ['error RB1005']],
  ['no users, as is wanted', { ...topology, registry: open, accepts }, ['note RB1005']],
  [
    'a URL that misses the balancer',
    { ...topology, registry: { ...registry, externalUrl: 'https://registry.example.com:5000' } },
    ['error RB1006'],
  ],
  ['no NFS URL', { ...topology, storage: { kind: 'nfs', url: '198.51.100.40:/x' } }, ['error RB1007']],
  ['no balancer', { ...topology, loadBalancer: bare }, ['warning RB0611']],
  [
    'Swift with version 3',
    { ...topology, storage: swift, registry: { ...registry, version: '3', image: 'registry:3' } },
    ['error RB1009'],
  ],
  [
    'Swift with version 2.8 in a container',
    { ...topology, storage: swift, registry: { ...registry, image: 'mirror:5000/registry:2.8.3@sha256:0' } },
    [],
  ],
  [
    'an image of another version',
    { ...topology, registry: { ...registry, image: 'registry:3' } },
    ['error RB1010'],
  ],
  [
    'a container on a port of root',
    { ...topology, registry: { ...registry, image: 'registry', port: 443 } },
    ['error RB1011'],
  ],
  ['a token server', { ...topology, registry: { ...open, tokenServer } }, []],
  ['users and a token server', { ...topology, registry: { ...registry, tokenServer } }, ['error RB1012']],
  [
    'tokens that 2.8 cannot verify',
    { ...topology, registry: { ...open, tokenServer: { ...byKeys, jwks: file } } },
    ['error RB1013'],
  ],
  [
    'tokens that 3 can verify by keys',
    {
      ...topology,
      registry: { ...open, version: '3', image: 'registry:3', tokenServer: { ...byKeys, jwks: file } },
    },
    [],
  ],
  [
    'a balancer on the port of a member',
    {
      ...topology,
      loadBalancer: {
        ...loadBalancer,
        hosts: ['r1', 'lb1'],
        registry: { ...front, bind: '*', name: 'registry.example.com', port: 5000 },
      },
      registry: { ...registry, externalUrl: 'https://registry.example.com:5000' },
    },
    ['error RB0602'],
  ],
])('finds %s', (_, playbook, codes) => {
  const found = checkPlaybookRules(playbook).filter(({ code }) => !/^RB0[34]/.test(code))
  const own = found.filter(({ code }) => code.startsWith('RB10') || codes.some(one => one.endsWith(code)))
  expect(own.map(({ severity, code }) => `${severity} ${code}`)).toEqual(codes)
})

it('leaves the ports of layer 7 routing free where there is no UCP', () => {
  const playbook: Topology = {
    ...topology,
    docker: { ...topology.docker, hosts: ['lb1'] },
    loadBalancer: {
      ...loadBalancer,
      hosts: ['lb1'],
      registry: { bind: '*', name: 'registry.example.com', port: 8443 },
    },
  }
  expect(checkPlaybookRules(playbook).map(({ code }) => code)).not.toContain('RB0602')
})
