import { beforeAll, describe, expect, it } from 'vitest'
import { loadSettingsReader, settingsFact } from '../../../../src/products/registry/settings.ts'

beforeAll(loadSettingsReader)
const parse = (stdout: string, code = 0) => settingsFact.parse({ code, stdout, stderr: '' }, undefined)

/** As Debian 12 installs it. */
const DEBIAN = `version=2.8.2+ds1
uid=106

version: 0.1
log:
  fields:
    service: registry
storage:
  cache:
    blobdescriptor: inmemory
  filesystem:
    rootdirectory: /var/lib/docker-registry
  delete:
    enabled: true
http:
  addr: :5000
  headers:
    X-Content-Type-Options: [nosniff]
auth:
  htpasswd:
    realm: basic-realm
    path: /etc/docker/registry
`

describe('registry.settings', () => {
  it("reads the configuration of Debian's package", () =>
    expect(parse(DEBIAN)).toEqual({
      version: '2.8.2',
      port: 5000,
      uid: 106,
      tls: false,
      users: null,
      driver: 'filesystem',
      storage: { rootdirectory: '/var/lib/docker-registry' },
      mirrorOf: null,
    }))

  it('keeps no secret of the storage, the uploads or the mirror', () => {
    const observed = parse(`version=v3.0.0
uid=0
users=alice bob 

version: 0.1
storage:
  s3: { region: eu-west-1, bucket: images, accesskey: CANARY1, secretkey: CANARY2, secure: true }
http:
  addr: 0.0.0.0:443
  secret: CANARY3
  tls: { certificate: /c.pem, key: /k.pem }
proxy: { remoteurl: https://registry.example.com, username: mirror, password: CANARY4 }
`)
    expect(observed).toMatchObject({
      version: '3.0.0',
      port: 443,
      tls: true,
      users: ['alice', 'bob'],
      driver: 's3',
      storage: { region: 'eu-west-1', bucket: 'images', secure: true },
      mirrorOf: { url: 'https://registry.example.com', username: 'mirror' },
    })
    expect(JSON.stringify(observed)).not.toContain('CANARY')
  })

  it('reads a container and a token server', () =>
    expect(
      parse(`uid=5000
image=registry:3
version=3.0.0

version: 0.1
storage: { filesystem: { rootdirectory: /srv/docker-registry } }
auth:
  token:
    realm: "https://auth.example.com/token"
    service: "registry.example.com"
    issuer: "auth.example.com"
    rootcertbundle: /run/docker-registry/token-certificates.pem
`),
    ).toMatchObject({
      image: 'registry:3',
      uid: 5000,
      users: null,
      tokenServer: { realm: 'https://auth.example.com/token', certificates: true, keys: false },
    }))

  it('distinguishes absent settings from unreadable ones', () => {
    expect(parse('', 3)).toBeNull()
    expect(parse('', 1)).toBeUndefined()
    expect(parse('version=2.8.2\nuid=0\n\n: : :\n')).toBeUndefined()
  })
})
