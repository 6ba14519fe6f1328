import { createHash, createHmac } from 'node:crypto'
import type { IncomingMessage, ServerResponse } from 'node:http'

interface Answer {
  readonly code: number
  readonly body?: Buffer | string
  readonly etag?: string
}

/** What may happen to a request: refused for there being too many, redirected, or the connection breaks before or after it was carried out. */
export type Trouble = 'slow-down' | 'redirect' | 'drop' | 'done-and-drop' | 'break-half-way' | undefined

interface Moods {
  /** Asked for each request. */
  readonly trouble?: (method: string, url: URL) => Trouble
  /** It has Object Lock: whatever is put must come with its digest. */
  readonly isLocked?: boolean
  /** Tells which objects a lifecycle rule has moved to Glacier. */
  readonly isArchived?: (key: string) => boolean
}

/** The secret that goes with the key `access`. */
const SECRET = 'geheim/+='

/**
 * A bucket on loopback, as far as a store needs one: signatures of version 4 are checked, parts are put together, lists come in pages of two.
 * Written from the published protocol, not from our client.
 */
export function bucket(
  objects: Map<string, Buffer>,
  { trouble, isLocked = false, isArchived = () => false }: Moods = {},
) {
  const uploads = new Map<string, { readonly key: string; readonly parts: Map<number, Buffer> }>()
  const act = (method: string, url: URL, body: Buffer, md5: Buffer): Answer => {
    const key = decodeURIComponent(url.pathname.split('/').slice(2).join('/'))
    const query = url.searchParams
    const upload = query.get('uploadId')
    if (query.has('list-type')) return { code: 200, body: list(objects, query, isArchived) }
    if (method === 'POST' && query.has('uploads')) {
      const id = `up&${String(uploads.size)}`
      uploads.set(id, { key, parts: new Map() })
      return {
        code: 200,
        body: `<InitiateMultipartUploadResult><UploadId>${id.replace('&', '&amp;')}</UploadId></InitiateMultipartUploadResult>`,
      }
    }
    if (upload !== null) {
      const open = uploads.get(upload)
      if (!open) return { code: 404, body: '<Error><Code>NoSuchUpload</Code></Error>' }
      if (method === 'DELETE') return uploads.delete(upload) ? { code: 204 } : { code: 404 }
      if (method === 'PUT') {
        if (Number(query.get('partNumber')) > 10_000)
          return { code: 400, body: '<Error><Code>InvalidArgument</Code></Error>' }
        open.parts.set(Number(query.get('partNumber')), body)
        return { code: 200, etag: `"${md5.toString('hex')}"` }
      }
      const numbers = [...body.toString().matchAll(/<PartNumber>(\d+)<\/PartNumber>/g)].map(found =>
        Number(found[1]),
      )
      const parts = numbers.map(number => open.parts.get(number) ?? Buffer.alloc(0))
      if (parts.slice(0, -1).some(part => part.length < 5 * 1024 * 1024))
        return { code: 400, body: '<Error><Code>EntityTooSmall</Code></Error>' }
      objects.set(key, Buffer.concat(parts))
      uploads.delete(upload)
      return { code: 200, body: '<CompleteMultipartUploadResult/>' }
    }
    if (method === 'PUT') {
      objects.set(key, body)
      return { code: 200 }
    }
    if (method === 'DELETE') {
      objects.delete(key)
      return { code: 204 }
    }
    const found = objects.get(key)
    if (found && method === 'GET' && isArchived(key))
      return { code: 403, body: '<Error><Code>InvalidObjectState</Code></Error>' }
    return found === undefined
      ? { code: 404, body: '<Error><Code>NoSuchKey</Code></Error>' }
      : { code: 200, body: found, etag: `"${createHash('md5').update(found).digest('hex')}"` }
  }
  const refusal = (request: IncomingMessage, url: URL, md5: Buffer): string | undefined => {
    if (!signed(request, url)) return 'SignatureDoesNotMatch'
    const digest = request.headers['content-md5']
    if (digest !== undefined && digest !== md5.toString('base64')) return 'BadDigest'
    // "Content-MD5 OR x-amz-checksum- HTTP header is required for Put Object requests with Object Lock parameters"
    return isLocked && request.method === 'PUT' && digest === undefined ? 'InvalidRequest' : undefined
  }
  return (request: IncomingMessage, response: ServerResponse): void => {
    const parts: Buffer[] = []
    request.on('data', (chunk: Buffer) => parts.push(chunk))
    request.on('end', () => {
      const body = Buffer.concat(parts)
      const url = new URL(request.url ?? '/', `http://${request.headers.host ?? ''}`)
      const { method = '' } = request
      const happens = trouble?.(method, url)
      if (happens === 'drop') return void request.socket.destroy()
      if (happens === 'redirect') return void response.writeHead(307, { location: request.url }).end()
      const md5 = createHash('md5').update(body).digest()
      const wrong = refusal(request, url, md5)
      const answer: Answer =
        happens === 'slow-down'
          ? { code: 503, body: '<Error><Code>SlowDown</Code></Error>' }
          : wrong === undefined
            ? act(method, url, body, md5)
            : {
                code: wrong === 'SignatureDoesNotMatch' ? 403 : 400,
                body: `<Error><Code>${wrong}</Code></Error>`,
              }
      if (happens === 'done-and-drop') return void request.socket.destroy()
      if (answer.etag !== undefined) response.setHeader('etag', answer.etag)
      const [, from] = /^bytes=(\d+)-$/.exec(request.headers.range ?? '') ?? []
      const whole = Buffer.isBuffer(answer.body) ? answer.body : Buffer.from(answer.body ?? '')
      const content = from === undefined || answer.code !== 200 ? whole : whole.subarray(Number(from))
      response.setHeader('content-length', content.length)
      response.writeHead(from !== undefined && answer.code === 200 ? 206 : answer.code)
      if (happens !== 'break-half-way') return void response.end(method === 'HEAD' ? undefined : content)
      response.write(content.subarray(0, content.length / 2), () => {
        setTimeout(() => request.socket.destroy(), 50)
      })
    })
  }
}

/** Uses every kind of reference that XML allows. */
const escapeXml = (text: string): string =>
  text.replaceAll('&', '&amp;').replaceAll("'", '&#39;').replaceAll('<', '&#x3c;')

const PAGE_KEYS = 1000

function list(
  objects: Map<string, Buffer>,
  query: URLSearchParams,
  isArchived: (key: string) => boolean,
): string {
  const prefix = query.get('prefix') ?? ''
  const keys = [...objects.keys()].filter(key => key.startsWith(prefix)).sort()
  if (query.get('delimiter') === null) {
    const after = query.get('continuation-token') ?? query.get('start-after') ?? ''
    const rest = keys.filter(key => key > after)
    const contents = rest
      .slice(0, PAGE_KEYS)
      .map(
        key =>
          `<Contents><Key>${escapeXml(key)}</Key><StorageClass>${isArchived(key) ? 'GLACIER' : 'STANDARD'}</StorageClass></Contents>`,
      )
    const token = `<NextContinuationToken>${escapeXml(rest[PAGE_KEYS - 1] ?? '')}</NextContinuationToken>`
    return `<ListBucketResult>${contents.join('')}${rest.length > PAGE_KEYS ? token : ''}</ListBucketResult>`
  }
  const folders = [...new Set(keys.flatMap(key => /^[^/]*\//.exec(key.slice(prefix.length))?.[0] ?? []))]
  const from = Number(query.get('continuation-token') ?? '0')
  const page = folders
    .slice(from, from + 1)
    .map(one => `<CommonPrefixes><Prefix>${escapeXml(prefix + one)}</Prefix></CommonPrefixes>`)
  const next =
    from + 1 < folders.length ? `<NextContinuationToken>${String(from + 1)}</NextContinuationToken>` : ''
  return `<ListBucketResult><Prefix>${prefix}</Prefix>${page.join('')}${next}</ListBucketResult>`
}

/** Signature version 4 of the request as it came. */
function signed(request: IncomingMessage, url: URL): boolean {
  const authorization = request.headers.authorization ?? ''
  const [, scope = '', names = '', given = ''] =
    /^AWS4-HMAC-SHA256 Credential=access\/([^,]+), ?SignedHeaders=([^,]+), ?Signature=([0-9a-f]+)$/.exec(
      authorization,
    ) ?? []
  const [day = '', region = '', service = ''] = scope.split('/')
  const query = [...url.searchParams]
    .map(([name, value]) => `${enc(name)}=${enc(value)}`)
    .sort()
    .join('&')
  const canonical = [
    request.method,
    url.pathname,
    query,
    ...names.split(';').map(name => `${name}:${String(request.headers[name])}`),
    '',
    names,
    request.headers['x-amz-content-sha256'],
  ].join('\n')
  const toSign = [
    'AWS4-HMAC-SHA256',
    request.headers['x-amz-date'],
    scope,
    createHash('sha256').update(canonical).digest('hex'),
  ].join('\n')
  const key = [day, region, service, 'aws4_request'].reduce<Buffer>(
    (secret, part) => createHmac('sha256', secret).update(part).digest(),
    Buffer.from(`AWS4${SECRET}`),
  )
  return createHmac('sha256', key).update(toSign).digest('hex') === given
}

function enc(text: string): string {
  return encodeURIComponent(text).replaceAll(
    /[!'()*]/g,
    char => `%${char.charCodeAt(0).toString(16).toUpperCase()}`,
  )
}
