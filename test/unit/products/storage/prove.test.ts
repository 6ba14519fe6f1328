import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { downgradeAcceptedFindings } from '../../../../src/compile/accept.ts'
import { getFindingDoc } from '../../../../src/findings/registry.ts'
import { factKey } from '../../../../src/plan/fact.ts'
import type { Json } from '../../../../src/plan/step.ts'
import type { StorageSpec, Topology } from '../../../../src/playbook/topology.ts'
import { convergeStorage } from '../../../../src/procedures/apply/storage/converge.ts'
import { checkSharedStorage } from '../../../../src/procedures/apply/storage/findings.ts'
import {
  markersFact,
  storageMarkersQuery,
  storageToolsFact,
  storageToolsQuery,
} from '../../../../src/products/storage/facts.ts'
import { markerText, parseMarkerFileListing } from '../../../../src/products/storage/markers.ts'
import {
  toDirectlyAccessibleStorage,
  parseNfsUrl,
  writeMarkerFileCommand,
} from '../../../../src/products/storage/target.ts'
import { example } from '../dtr/onSimulator.ts'

const exit = (code: number, stdout = '', stderr = '') => ({ code, stdout, stderr })
const with_ = (storage: StorageSpec): Topology => ({ ...example('dtr-ha'), storage })
const secret = { secret: 'env:X' }
const s3: StorageSpec = {
  kind: 's3',
  bucket: 'b',
  region: 'r',
  rootDirectory: '/dtr/',
  accessKey: secret,
  secretKey: secret,
  secure: true,
  skipVerify: false,
  v4auth: true,
}
const play = (topology: Topology, facts = new Map()) =>
  convergeStorage({ topology, facts, after: [] }).map(step => step.id)

describe('which storage is proved from the hosts', () => {
  it('a path, NFS and S3 with keys are; the rest is proved through the registry', () => {
    expect(play(with_({ kind: 'path', path: '/mnt/x' }))).toEqual([
      'storage.mark@d1',
      'storage.mark@d2',
      'storage.mark@d3',
      'storage.prove@d1',
      'storage.prove@d2',
      'storage.prove@d3',
      'storage.guard@d1',
      'storage.guard@d2',
      'storage.guard@d3',
    ])
    expect(play(with_({ kind: 'nfs', url: 'nfs://n/x' }))).toContain('storage.client@d1')
    expect(play(with_(s3))).toHaveLength(6)
    for (const storage of [
      { kind: 'local' },
      { ...s3, v4auth: false },
      (({ accessKey: _a, secretKey: _s, ...rest }) => rest)(s3),
      { kind: 'gcs', bucket: 'b', keyFile: secret, rootDirectory: '' },
      { kind: 'azure', accountName: 'a', accountKey: secret, container: 'c', realm: 'r' },
      { kind: 'swift', authUrl: 'u', username: 'n', password: secret, container: 'c' },
    ] as StorageSpec[]) {
      expect(play(with_(storage))).toEqual([])
      if (storage.kind !== 'local')
        expect(checkSharedStorage(with_(storage), new Map()).map(one => one.code)).toEqual(['RB0870'])
    }
  })

  it('a curl that cannot sign leaves S3 to the registry; unknown is taken as able', () => {
    const old = new Map([[factKey(storageToolsQuery('d2')), { nfs: false, curl: true, sigv4: false }]])
    expect(play(with_(s3), old)).toEqual([])
    expect(checkSharedStorage(with_(s3), old).map(one => one.code)).toEqual(['RB0870'])
  })

  it('gives no secret to argv', () => {
    const target = toDirectlyAccessibleStorage(s3)
    if (!target) throw new Error('S3 with keys can be asked directly')
    const command = writeMarkerFileCommand(target, 'site', 'd1')
    expect(command.argv.every(word => typeof word === 'string')).toBe(true)
    expect(command.stdin).toEqual({ join: [secret, '\n', secret, '\n'] })
    expect(command.argv.slice(4, 9)).toEqual(['write', 'https://s3.r.amazonaws.com/b/dtr', 'r', 'no', 'site'])
  })
})

describe('answers', () => {
  it('distinguish absent, unknown and refused', () => {
    expect(markersFact.parse(exit(0, 'mark d1 runbook site d1\nend\n'), {})).toEqual({
      marks: { d1: markerText('site', 'd1') },
    })
    expect(markersFact.parse(exit(0, 'end\n'), {})).toEqual({ marks: {} })
    expect(markersFact.parse(exit(3), {})).toBeNull()
    expect(markersFact.parse(exit(127, '', 'unshare: not found'), {})).toBeUndefined()
    expect(markersFact.parse(exit(32, '', 'mount.nfs: Connection refused\n'), {})).toEqual({
      unreadable: 'mount.nfs: Connection refused',
    })
    expect(markersFact.parse(exit(0, 'mark d1 runbook site d1\n'), {})).toBeUndefined()
  })

  it('warn of a host that cannot look, but not of one that only lacks the client', () => {
    const topology = with_({ kind: 'nfs', url: 'nfs://n/x' })
    const target = toDirectlyAccessibleStorage(topology.storage)
    if (!target) throw new Error('NFS can be asked directly')
    const refused = [
      factKey(storageMarkersQuery(topology, target, 'd1')),
      { unreadable: 'mount.nfs: Connection refused' },
    ] as const
    const codes = (nfs: boolean): readonly string[] =>
      checkSharedStorage(
        topology,
        new Map<string, Json>([
          refused,
          [factKey(storageToolsQuery('d1')), { nfs, curl: true, sigv4: true }],
        ]),
      ).map(one => one.code)
    expect(codes(true)).toEqual(['RB0871'])
    expect(codes(false)).toEqual([])
  })

  it('refuse the storage that another registry uses, unless that is accepted', () => {
    const topology = with_({ kind: 'nfs', url: 'nfs://n/x' })
    const target = toDirectlyAccessibleStorage(topology.storage)
    if (!target) throw new Error('NFS can be asked directly')
    const seen = new Map([
      [factKey(storageMarkersQuery(topology, target, 'd1')), { marks: {}, others: ['prod'] }],
    ])
    expect(checkSharedStorage(topology, seen)).toMatchObject([{ code: 'RB0872', severity: 'error' }])
    const accepts = [{ code: 'RB0872', reason: 'read only' }]
    const accepting = { ...topology, accepts }
    expect(downgradeAcceptedFindings(accepting, checkSharedStorage(accepting, seen))).toMatchObject([
      { code: 'RB0872', severity: 'note' },
    ])
  })

  it('warn if the bucket could not be searched for other clusters', () => {
    const topology = with_(s3)
    const target = toDirectlyAccessibleStorage(s3)
    if (!target) throw new Error('S3 with keys can be asked directly')
    const seen = new Map([
      [factKey(storageMarkersQuery(topology, target, 'd1')), { marks: {}, unlisted: true }],
    ])
    expect(checkSharedStorage(topology, seen)).toMatchObject([{ code: 'RB0871', host: 'd1' }])
  })

  it('know which curl signs', () => {
    expect(getFindingDoc('RB0870').why).toContain('older than 7.87')
    const readActual = (text: string) => storageToolsFact.parse(exit(0, text), undefined)
    expect(readActual('nfs=yes curl=7.88.1\n')).toEqual({ nfs: true, curl: true, sigv4: true })
    expect(readActual('nfs=no curl=7.58.0\n')).toEqual({ nfs: false, curl: true, sigv4: false })
    // Releases before 7.87 sign other headers than S3 expects: curl's lib/http_aws_sigv4.c, by tag.
    expect(readActual('nfs=no curl=7.81.0\n')).toMatchObject({ sigv4: false })
    expect(readActual('nfs=no curl=7.87.0\n')).toMatchObject({ sigv4: true })
    expect(readActual('nfs=no curl=8.5.0\n')).toMatchObject({ sigv4: true })
    expect(readActual('nfs=no curl=\n')).toEqual({ nfs: false, curl: false, sigv4: false })
    expect(readActual('noise')).toBeUndefined()
  })

  it('never come from noise or a listing cut short', async () => {
    const whole = 'mark d1 runbook site d1\nmark d2 runbook site d2\nend'
    await fc.assert(
      fc.property(fc.integer({ min: 0, max: whole.length - 1 }), at => {
        expect(parseMarkerFileListing(whole.slice(0, at))).toBeUndefined()
      }),
    )
    await fc.assert(
      fc.property(fc.string(), noise => {
        expect(markersFact.parse(exit(0, noise), {})).toBeUndefined()
      }),
    )
  })

  it('read NFS URLs', () => {
    expect(parseNfsUrl('nfs://[2001:db8::1]/export')).toEqual({ server: '[2001:db8::1]', export: '/export' })
    expect(parseNfsUrl('10.0.0.1:/export')).toBeUndefined()
  })
})
