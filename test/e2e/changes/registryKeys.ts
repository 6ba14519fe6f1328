import { all, drop, dropHosts, set } from './changes.ts'
import type { Change, Fate } from './keys.ts'

const external = (key: string, value: unknown): Change => [
  'loadBalancer',
  {
    ...{ kind: 'external', host: 'w1', add: ['add', '{host}'], remove: ['remove', '{host}'], list: ['list'] },
    registry: { name: 'registry.example.com', [key]: value },
  },
  'loadBalancer.add',
]
const checked: Fate = { silent: 'the certificate is checked with it; no host has it' }
const member = 'registry.member'
const mirror: Change = [
  'registry.mirrorOf',
  { url: 'https://registry-1.docker.io', username: 'a', password: 'env:HUB' },
  member,
]

const open = {
  hosts: ['d1', 'd2'],
  version: '2.8',
  secret: 'env:REGISTRY_SECRET',
  certificates: {
    ca: 'files/registry-ca.pem',
    cert: 'files/registry-cert.pem',
    key: 'file:files/registry-key.pem',
  },
}
const tokens: Change = [
  'registry',
  {
    ...open,
    tokenServer: {
      realm: 'https://auth.example.com/token',
      service: 'registry.example.com',
      issuer: 'auth.example.com',
      rootCertBundle: 'files/ca.pem',
      username: 'runbook',
      password: 'env:TOKEN',
    },
  },
  member,
]

/** The open registry on the hosts of dtr-ha, and what becomes of a change to its keys. */
export const registryKeys: {
  readonly as: ReturnType<typeof set>
  readonly keys: { readonly [key: string]: Change }
} = {
  as: all(
    drop('docker'),
    drop('ucp'),
    drop('dtr'),
    dropHosts('m1 m2 m3 w2'),
    set('registry', { ...open, users: { alice: 'env:ALICE' } }),
    set('loadBalancer', { kind: 'haproxy', hosts: ['lb1'], registry: { name: 'registry.example.com' } }),
  ),
  keys: {
    'registry.hosts': ['registry.hosts', ['d1', 'd2', 'd3'], member],
    'registry.version': ['registry.version', '2.9', member],
    'registry.secret': ['registry.secret', 'env:OTHER', member],
    'registry.port': ['registry.port', 5001, member],
    'registry.externalUrl': ['registry.externalUrl', 'https://other.example.com', 'RB1006'],
    'registry.certificates.ca': ['registry.certificates.ca', 'files/ca.pem', checked],
    'registry.certificates.cert': ['registry.certificates.cert', 'files/renewed-registry-cert.pem', member],
    'registry.certificates.key': ['registry.certificates.key', 'env:OTHER', member],
    'registry.users.*': ['registry.users.alice', 'env:OTHER', member],
    'registry.uid': ['registry.uid', 5001, member],
    'registry.mirrorOf.url': ['registry.mirrorOf', { url: 'https://registry-1.docker.io' }, member],
    'registry.mirrorOf.testImage': [
      'registry.mirrorOf',
      { url: 'https://hub.example.com', testImage: 'team/app:1' },
      member,
    ],
    'registry.foreignLayers': ['registry.foreignLayers', ['https://layers.example.com/'], member],
    'registry.redirect': [
      'registry.redirect',
      true,
      { silent: 'a file system has no redirects; test/unit/products/registry/config.slow.test.ts tries S3' },
    ],
    'registry.moveImages': [
      'registry.moveImages',
      true,
      {
        silent:
          'it counts when the storage changes; test/unit/products/registry/storageChange.slow.test.ts tries that',
      },
    ],
    'registry.mirrorOf.username': mirror,
    'registry.mirrorOf.password': mirror,
    'loadBalancer(haproxy|nginx).registry.name': [
      'loadBalancer.registry.name',
      'r.example.com',
      'loadBalancer.configure',
    ],
    'loadBalancer(haproxy|nginx).registry.port': [
      'loadBalancer.registry.port',
      444,
      'loadBalancer.configure',
    ],
    'loadBalancer(haproxy|nginx).registry.bind': [
      'loadBalancer.registry.bind',
      '198.51.100.10',
      'loadBalancer.configure',
    ],
    'loadBalancer(external).registry.name': external('name', 'registry.example.com'),
    'loadBalancer(external).registry.port': external('port', 443),
    'loadBalancer(external).registry.bind': external('bind', '198.51.100.10'),
    'registry.image': ['registry.image', 'registry:2.8', 'RB1053'],
    'registry.tokenServer.realm': tokens,
    'registry.tokenServer.service': tokens,
    'registry.tokenServer.issuer': tokens,
    'registry.tokenServer.rootCertBundle': tokens,
    'registry.tokenServer.jwks': tokens,
    'registry.tokenServer.username': tokens,
    'registry.tokenServer.password': tokens,
  },
}
