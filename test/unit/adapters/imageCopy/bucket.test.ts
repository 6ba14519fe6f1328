import { execFileSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { createImageCopier } from '../../../../src/adapters/imageCopy/copyImages.ts'
import { createSteadyClock } from '../../../../src/adapters/terminal/steadyClock.ts'
import type { CopyOptions, OpenImageCopy } from '../../../../src/run/images.ts'
import { whyMissing } from '../../../support/programs.ts'
import { missing, RealRegistry } from './real.ts'
import { TokenFront } from './tokenFront.ts'

const copyImages = createImageCopier(createSteadyClock(), 500)

describe.skipIf((missing ?? whyMissing('openssl')) !== undefined)(
  'a source that redirects to a bucket with its own authority',
  () => {
    const [old, young, front, bucket] = [
      new RealRegistry(),
      new RealRegistry(),
      new TokenFront(),
      new TokenFront(),
    ]
    const read = (name: string): string => readFileSync(join(old.dir, name), 'utf8')
    beforeAll(async () => {
      const request =
        'req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=bucket -keyout key -out ca'
      execFileSync('openssl', [...request.split(' '), '-addext', 'subjectAltName=IP:127.0.0.1'], {
        cwd: old.dir,
        stdio: 'ignore',
      })
      await Promise.all([
        old.start(),
        young.start(),
        front.start(),
        bucket.start({ tls: { cert: read('ca'), key: read('key') } }),
      ])
      for (const server of [front, bucket]) server.registryPort = old.port
      front.instead = ({ url = '' }, response) =>
        url.includes('/blobs/') && Boolean(response.writeHead(307, { location: bucket.url + url }).end())
      await old.push('app', '1')
    })
    afterAll(async () => {
      for (const server of [front, bucket]) server.done()
      await Promise.all([old.done(), young.done()])
    })
    const copy = (name: string, more: Partial<OpenImageCopy> = {}, options?: CopyOptions) =>
      copyImages(
        {
          copy: { url: front.url, members: [front.member], ca: 'the authority of the playbook' },
          into: { url: young.url, members: [] },
          ...{ also: [], except: [], map: [`app=${name}`], ...more },
        },
        options,
      )

    it('is not blamed for the bucket', () =>
      expect(copy('blamed')).rejects.toMatchObject({
        message: expect.stringMatching(
          `^${bucket.member}, to which ${front.member} redirects its clients`,
        ) as string,
        help: expect.stringContaining('--ca FILE') as string,
      }))

    it('is copied with --ca', async () => {
      const into = { url: young.url, members: [], ca: read('ca') }
      expect(await copy('url', { into })).toMatchObject({ copied: 1 })
      expect(await copy('playbook', { storageCa: read('ca') })).toMatchObject({ copied: 1 })
    })

    it('is copied with NODE_EXTRA_CA_CERTS', async () => {
      expect(await copy('variable', {}, { extraCaFile: join(old.dir, 'ca') })).toMatchObject({ copied: 1 })
    })
  },
)
