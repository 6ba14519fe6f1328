import { execFile, execFileSync, spawn } from 'node:child_process'
import { createHash, randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import { request as sendHttps } from 'node:https'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Readable } from 'node:stream'
import { buffer } from 'node:stream/consumers'
import { promisify } from 'node:util'
import { AwsV4Signer } from 'aws4fetch'
import { beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest'
import { createProxyFetch } from '../../../../src/adapters/http/proxy.ts'
import { listBackupSummaries } from '../../../../src/adapters/stores/backupSets.ts'
import { openStore } from '../../../../src/adapters/stores/open.ts'
import { findUnreadableNewerBackup } from '../../../../src/diagnosis/soundBackups.ts'
import { MAX_TEXT_BYTES, streamText } from '../../../../src/run/store.ts'
import { listFilesOfBackups } from '../../../support/manySets.ts'
import { whyMissing } from '../../../support/programs.ts'
import { freePort } from '../../products/registry/real.ts'

const missing = whyMissing('minio', 'mc', 'openssl')
if (missing !== undefined) process.stdout.write(`MinIO is not tried: ${missing}\n`)

describe.skipIf(missing !== undefined)('a bucket of MinIO with Object Lock and a private authority', () => {
  const root = { accessKeyId: 'root', secretAccessKey: 'root-secret' }
  const ca = { file: 'certs/public.crt', sha256: '' }
  let [folder, endpoint, pem] = ['', '', '']
  beforeAll(async () => {
    folder = mkdtempSync(join(tmpdir(), 'runbook-minio-'))
    mkdirSync(join(folder, 'certs'))
    const request =
      'req -x509 -newkey rsa:2048 -nodes -days 2 -subj /CN=minio -addext subjectAltName=IP:127.0.0.1'
    execFileSync('openssl', `${request} -keyout certs/private.key -out ${ca.file}`.split(' '), {
      cwd: folder,
      stdio: 'ignore',
    })
    pem = readFileSync(join(folder, ca.file), 'utf8')
    ca.sha256 = createHash('sha256').update(pem).digest('hex')
    const address = `127.0.0.1:${await freePort()}`
    endpoint = `https://${address}`
    const env = {
      ...{ PATH: process.env['PATH'], HOME: folder, MINIO_UPDATE: 'off', MINIO_BROWSER: 'off' },
      ...{ MINIO_ROOT_USER: root.accessKeyId, MINIO_ROOT_PASSWORD: root.secretAccessKey },
      MINIO_DOMAIN: 'store.test',
      MC_HOST_m: `https://${root.accessKeyId}:${root.secretAccessKey}@${address}`,
    }
    const server = spawn('minio', ['server', '--address', address, '--certs-dir', 'certs', 'data'], {
      cwd: folder,
      env,
      stdio: 'ignore',
    })
    const makeBucket = () => promisify(execFile)('mc', ['--insecure', 'mb', '--with-lock', 'm/sets'], { env })
    await vi.waitFor(makeBucket, { timeout: 120_000, interval: 1000 }).catch((error: unknown) => {
      server.kill('SIGKILL')
      throw error
    })
    return async () => {
      server.kill('SIGKILL')
      await once(server, 'exit')
      rmSync(folder, { recursive: true })
    }
  })

  function open(more: object = {}, env: NodeJS.ProcessEnv = {}) {
    const keys = { accessKey: { secret: root.accessKeyId }, secretKey: { secret: root.secretAccessKey } }
    const s3 = { endpoint, region: 'us-east-1', bucket: 'sets', prefix: '', ca, ...keys, ...more }
    return openStore({ s3 }, { folder, secret: text => text, sessions: undefined as never, env })
  }

  /** Asks for temporary keys that may do everything but delete. */
  async function fetchNarrowKeys(...denials: readonly object[]) {
    const Action = ['s3:ListBucket', 's3:GetObject', 's3:PutObject', 's3:AbortMultipartUpload']
    const Policy = JSON.stringify({
      Version: '2012-10-17',
      Statement: [{ Effect: 'Allow', Action, Resource: ['arn:aws:s3:::*'] }, ...denials],
    })
    const body = new URLSearchParams({ Action: 'AssumeRole', Version: '2011-06-15', Policy }).toString()
    const headers = { 'content-type': 'application/x-www-form-urlencoded' }
    const signed = await new AwsV4Signer({ ...root, url: endpoint, service: 'sts', body, headers }).sign()
    const answer = await createProxyFetch({}, pem)(endpoint, {
      method: 'POST',
      body,
      headers: Object.fromEntries(signed.headers),
    })
    const xml = await answer.text()
    const read = (name: string) => ({ secret: new RegExp(`<${name}>(.*?)<`).exec(xml)?.[1] })
    return {
      accessKey: read('AccessKeyId'),
      secretKey: read('SecretAccessKey'),
      sessionToken: read('SessionToken'),
    }
  }

  it('does not list a set that was removed', async () => {
    const store = open({ prefix: 'versions/' })
    for (const name of ['a/set.json', 'b/set.json', 'b/x.json']) await store.put(name, streamText('{}'))
    await store.remove('b')
    expect([await store.folders(), await store.text('b/set.json')]).toEqual([['a'], undefined])
  })

  it('aborts the parts of a killed upload, and takes large parts as streams', async () => {
    const send = async (method: string, path: string): Promise<string> => {
      const url = `${endpoint}/sets${path}`
      const signed = await new AwsV4Signer({
        ...root,
        url,
        method,
        service: 's3',
        region: 'us-east-1',
      }).sign()
      return (
        await createProxyFetch({}, pem)(url, { method, headers: Object.fromEntries(signed.headers) })
      ).text()
    }
    const names = ['killed/a.tar', 'killed/b.tar', 'killed/b.tar2']
    for (const name of names) await send('POST', `/${name}?uploads=`)
    const [store, bytes] = [open(), randomBytes(17 * 1024 * 1024)]
    await store.put('killed/a.tar', Readable.from([bytes]), () => 100e9)
    await store.discardUnfinished?.('killed/b.tar')
    const lists = await Promise.all(names.map(name => send('GET', `?uploads=&prefix=${name}`)))
    expect(names.filter((name, i) => lists[i]?.includes(`<Key>${name}<`))).toEqual(['killed/b.tar2'])
    expect((await buffer(store.get('killed/a.tar'))).equals(bytes)).toBe(true)
  })

  it('takes a file in parts with narrow, temporary keys, and names the right that they lack', async () => {
    const { sessionToken, ...keys } = await fetchNarrowKeys()
    const [store, bytes] = [open({ ...keys, sessionToken }), randomBytes(17 * 1024 * 1024)]
    await store.put('narrow/images.tar', Readable.from([bytes]))
    expect((await buffer(store.get('narrow/images.tar'))).equals(bytes)).toBe(true)
    await expect(store.remove('narrow')).rejects.toHaveProperty(
      'help',
      expect.stringContaining('s3:DeleteObject'),
    )
    await expect(open(keys).folders()).rejects.toHaveProperty('help', expect.stringContaining('sessionToken'))
  })

  it.each([
    [{ ca: undefined }, '`ca: FILE`'],
    [{ secretKey: { secret: 'wrong' } }, "'secretKey' does not belong"],
    [{ bucket: 'typo' }, 'does not create buckets'],
  ])('says what to do about %o', async (more, help) => {
    await expect(open(more).text('a/set.json')).rejects.toHaveProperty('help', expect.stringContaining(help))
  })

  it('lists a set that the keys may not read, with the time that the bucket has for it', async () => {
    const files = listFilesOfBackups(2, [])
    for (const [name, text] of files) await open({ prefix: 'denied/' }).put(name, streamText(text))
    const [older, newer] = ['20260101T000000Z-0000', '20260101T010000Z-0000']
    const denial = {
      Effect: 'Deny',
      Action: ['s3:GetObject'],
      Resource: [`arn:aws:s3:::sets/denied/${newer}/*`],
    }
    const sets = await listBackupSummaries(open({ prefix: 'denied/', ...(await fetchNarrowKeys(denial)) }))
    expect(sets).toMatchObject([
      { name: newer, unreadable: { reason: expect.stringContaining('403 AccessDenied') as string } },
      { name: older, missing: [] },
    ])
    expect(Date.now() - Date.parse(sets[0]?.keptAt ?? '')).toBeLessThan(600_000)
    expect(findUnreadableNewerBackup(sets, sets[1])?.name).toBe(newer)
  })

  it('does not read a huge document', async () => {
    const store = open({ prefix: 'huge/' })
    await store.put('a/set.json', Readable.from([Buffer.alloc(MAX_TEXT_BYTES + 1)]))
    const [set] = await listBackupSummaries(store)
    expect(set?.unreadable?.reason).toContain('a/set.json in sets is larger than 16 MiB')
  })

  it('puts the bucket into the host name for a store that refuses it in the path', async () => {
    // MinIO takes both styles, so a proxy before it gives the refusal of Alibaba OSS.
    const hosts: string[] = []
    const proxy = createServer((request, response) => {
      const { host, pathname, search } = new URL(request.url ?? '')
      hosts.push(host)
      if (host === 'store.test')
        return void response.writeHead(403).end('<Error><Code>SecondLevelDomainForbidden</Code></Error>')
      const options = {
        method: request.method,
        headers: request.headers,
        ca: pem,
        checkServerIdentity: () => undefined,
      }
      request.pipe(
        sendHttps(endpoint + pathname + search, options, answer =>
          answer.pipe(response.writeHead(answer.statusCode ?? 0, answer.headers)),
        ),
      )
    })
    await once(proxy.listen(0, '127.0.0.1'), 'listening')
    onTestFinished(() => {
      proxy.close().closeAllConnections()
    })
    const env = { http_proxy: `http://127.0.0.1:${(proxy.address() as AddressInfo).port}` }
    const openBehindProxy = () => open({ endpoint: 'http://store.test', prefix: 'virtual/' }, env)
    const store = openBehindProxy()
    await store.put('a/set.json', streamText('{}'))
    expect([await store.folders(), await store.text('a/set.json')]).toEqual([['a'], '{}'])
    expect(hosts).toEqual(['store.test', 'sets.store.test', 'sets.store.test', 'sets.store.test'])
    expect(String(await buffer(openBehindProxy().get('a/set.json')))).toBe('{}')
  })

  it('refuses an authority that has changed since the plan', () => {
    writeFileSync(join(folder, 'other.pem'), `${pem}\n`)
    expect(() => open({ ca: { ...ca, file: 'other.pem' } })).toThrow('other.pem is gone or was changed')
  })
})
