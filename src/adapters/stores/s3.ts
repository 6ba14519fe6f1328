import { countDeadBuffers } from '../../hosts/deadBuffers.ts'
import { type ByteReader, countBytes, createReader } from '../../run/bytes.ts'
import {
  type Bytes,
  createTooLargeError,
  DamagedFileError,
  ignoreStoreError,
  StoreError,
  UnreadableFileError,
} from '../../run/store.ts'
import type { RawStore } from './raw.ts'
import {
  rootCauseMessage,
  type S3Access,
  type S3Answer,
  createS3Client,
  createS3Error,
} from './s3Requests.ts'

export interface S3Options extends S3Access {
  readonly endpoint: string
  readonly bucket: string
  /** Prefix of all object keys. Either empty or ending with a slash. */
  readonly prefix: string
}

const MIB = 1024 * 1024
/** S3 allows 10,000 parts of 5 MiB to 5 GiB, which makes 48.8 TiB: https://docs.aws.amazon.com/AmazonS3/latest/userguide/qfacts.html */
const MAX_PARTS = 10_000
const MIN_PART_BYTES = 8 * MIB
const MAX_PART_BYTES = 5 * 1024 * MIB
/**
 * The part size is chosen so that a file of the expected size needs at most this many parts. The rest of S3's 10,000 parts are
 * a reserve, in case the file is much larger than expected.
 */
const PLANNED_PARTS = 9000
const PARTS_PER_DOUBLING = 25
const MAX_GROWN_PART_BYTES = 4 * 1024 * MIB
const GROWTH_BY_ENCRYPTION = 1.01
/** S3 can take minutes to complete a large multipart upload: https://docs.aws.amazon.com/AmazonS3/latest/API/API_CompleteMultipartUpload.html */
const COMPLETE_TIMEOUT_MS = 30 * 60_000
/** Number of consecutive interruptions without progress after which a download fails. */
const MAX_INTERRUPTIONS = 8

/**
 * S3 can return empty pages while it skips over deleted objects. After this many in a row, we assume that the listing is stuck.
 */
const MAX_PAGES_WITHOUT_NEW_KEY = 1000
/** S3 error codes that mean one object cannot be read, although the bucket itself works. */
const OBJECT_REFUSED = /^(InvalidObjectState|AccessDenied|KMS\..*)$/
/** Storage classes whose objects may have to be restored before they can be read. */
const ARCHIVE_CLASS = /GLACIER$|ARCHIVE/i

interface ListedObject {
  readonly key: string
  readonly writtenAt: string | undefined
  readonly storageClass: string
}

type S3Client = ReturnType<typeof createS3Client>

/** Opens a backup store in an S3 bucket. */
export function openS3Store(options: S3Options): RawStore {
  const client = createS3Client(options)
  const { bucket, prefix } = options
  const bucketUrl = `${options.endpoint.replace(/\/$/, '')}/${bucket}`
  const urlOfKey = (key: string): string => `${bucketUrl}/${key.split('/').map(encodeURIComponent).join('/')}`
  const listObjects = async (start: string): Promise<readonly ListedObject[]> =>
    (await Array.fromAsync(listPages(client, bucketUrl, bucket, prefix + start))).flat()

  // Aborts the unfinished multipart uploads of one object. We pass the full key, because MinIO lists the uploads of just one key
  // at a time. If our credentials may not list uploads, a lifecycle rule of the bucket has to clean them up.
  const abortUploads = async (key: string): Promise<void> => {
    const url = `${bucketUrl}?uploads=&prefix=${encodeURIComponent(key)}`
    const uploads = listXmlContents((await client.ask({ method: 'GET', url })).text, 'Upload')
    for (const upload of uploads.filter(xml => readXmlElement(xml, 'Key') === key)) {
      const uploadId = encodeURIComponent(readXmlElement(upload, 'UploadId') ?? '')
      await client.ask({ method: 'DELETE', url: `${urlOfKey(key)}?uploadId=${uploadId}` })
    }
  }
  const discardUnfinished = (name: string) => abortUploads(prefix + name).catch(ignoreStoreError)

  return {
    discardUnfinished,
    async put(name, bytes, expected) {
      const [url, failure] = [urlOfKey(prefix + name), `${name} could not be uploaded to ${bucket}`]
      const reader = createReader(bytes)
      try {
        const body = await reader.listPieces(MIN_PART_BYTES)
        if (await reader.isAtEnd()) requireSuccess(await client.ask({ method: 'PUT', url, body }), failure)
        else {
          await discardUnfinished(name)
          await uploadInParts(client, url, { start: body, reader, expected: await expected?.() }, failure)
        }
      } finally {
        await reader.close()
      }
    },
    get: name => downloadObject(client, urlOfKey(prefix + name), name, bucket),
    async text(name) {
      const response = await client.ask({ method: 'GET', url: urlOfKey(prefix + name) })
      const code = response.status >= 400 ? (readXmlElement(response.text, 'Code') ?? '') : ''
      if (response.status === 404 && code !== 'NoSuchBucket') return undefined
      if (!response.isTooLarge && !OBJECT_REFUSED.test(code))
        return requireSuccess(response, `${name} cannot be read from ${bucket}`).text
      const [listed] = (await listObjects(name).catch(ignoreStoreError)) ?? []
      if (response.isTooLarge) throw createTooLargeError(`${name} in ${bucket}`, listed?.writtenAt)
      throw createRefusedObjectError(response, `${name} cannot be read from ${bucket}`, listed)
    },
    // Derive the folder names from the object keys. With versioning on, MinIO's own folder listing includes emptied folders.
    async folders() {
      const names = new Set<string>()
      const nameFolder = (key: string) => /^([^/]*)\//.exec(key.slice(prefix.length))?.[1]
      // Once we have seen a folder, skip its remaining objects by continuing the listing after 'FOLDER0'. That string sorts right
      // after all keys that start with 'FOLDER/', because '0' follows '/' in ASCII.
      const skipped = new Set<string>()
      const skipFolder = (lastKey: string): string | undefined => {
        const name = nameFolder(lastKey)
        if (name === undefined || skipped.has(name)) return undefined
        skipped.add(name)
        return `${prefix}${name}0`
      }
      for await (const page of listPages(client, bucketUrl, bucket, prefix, skipFolder))
        for (const name of page.map(({ key }) => nameFolder(key))) if (name !== undefined) names.add(name)
      return [...names]
    },
    // An object that was restored from an archive such as Glacier keeps its storage class. So read one byte to see if it is
    // usable.
    async findArchivedFile(folder) {
      const objects = await listObjects(`${folder}/`)
      for (const listed of objects.filter(({ storageClass }) => ARCHIVE_CLASS.test(storageClass))) {
        const { key } = listed
        const response = await client.ask({
          method: 'GET',
          url: urlOfKey(key),
          headers: { Range: 'bytes=0-0' },
        })
        if (readXmlElement(response.text, 'Code') === 'InvalidObjectState')
          return createRefusedObjectError(
            response,
            `${key.slice(prefix.length)} cannot be read from ${bucket}`,
            listed,
          )
      }
      return undefined
    },
    async remove(folder) {
      for (const { key } of await listObjects(`${folder}/`))
        requireSuccess(
          await client.ask({ method: 'DELETE', url: urlOfKey(key) }),
          `${key} could not be removed from ${bucket}`,
        )
    },
  }
}

/**
 * Lists the objects whose keys begin with `prefix`, page by page. Throws rather than ending with an incomplete list.
 * @param skipAfter receives the last key of each page. It can return a later key to make the listing skip ahead to that key.
 */
async function* listPages(
  { ask }: S3Client,
  bucketUrl: string,
  bucket: string,
  prefix: string,
  skipAfter?: (lastKey: string) => string | undefined,
): AsyncIterable<readonly ListedObject[]> {
  const failure = `${bucket} cannot be listed`
  const [positions, lastKeys] = [new Set<string>(), new Set<string>()]
  let pagesWithoutNewKey = 0
  for (let position = ''; ;) {
    const url = `${bucketUrl}?list-type=2&prefix=${encodeURIComponent(prefix)}${position}`
    const { objects, isTruncated, token } = parseListing(
      requireSuccess(await ask({ method: 'GET', url }), failure),
      failure,
    )
    yield objects
    if (!isTruncated) return

    const lastKey = objects.at(-1)?.key ?? ''
    pagesWithoutNewKey = lastKeys.has(lastKey) ? pagesWithoutNewKey + 1 : 0
    lastKeys.add(lastKey)
    positions.add(position)
    const startAfter = skipAfter?.(lastKey) ?? (token === '' ? lastKey : undefined)
    position =
      startAfter === undefined
        ? `&continuation-token=${encodeURIComponent(token)}`
        : `&start-after=${encodeURIComponent(startAfter)}`
    if (startAfter === '' || positions.has(position) || pagesWithoutNewKey > MAX_PAGES_WITHOUT_NEW_KEY)
      throw createS3Error(failure, 'its listing is incomplete, and the store gives no next page')
  }
}

function parseListing({ text: xml }: S3Answer, failure: string) {
  if (!/<\/ListBucketResult>|<ListBucketResult[^>]*\/>/.test(xml))
    throw createS3Error(
      failure,
      xml.includes('<ListBucketResult') ? 'its listing is incomplete' : 'the reply is not an S3 response',
    )
  const objects = listXmlContents(xml, 'Contents').map((entry): ListedObject => ({
    key: readXmlElement(entry, 'Key') ?? '',
    writtenAt: readXmlElement(entry, 'LastModified'),
    storageClass: readXmlElement(entry, 'StorageClass') ?? '',
  }))
  const token = readXmlElement(xml, 'NextContinuationToken') ?? ''
  const isTruncated = token !== '' || readXmlElement(xml, 'IsTruncated')?.trim().toLowerCase() === 'true'
  return { objects, isTruncated, token }
}

function createRefusedObjectError(response: S3Answer, failure: string, listed: ListedObject | undefined) {
  const { message, help } = createS3Error(failure, describeRefusal(response))
  const isArchived = readXmlElement(response.text, 'Code') === 'InvalidObjectState'
  return new UnreadableFileError(message, help, { writtenAt: listed?.writtenAt, isArchived })
}

interface LargeFile {
  /** The first bytes of the file, already read from `reader`. This array is then reused as the buffer for later parts. */
  readonly start: Uint8Array[]
  readonly reader: ByteReader
  readonly expected: number | undefined
}

/** Makes a multipart upload, with one part in memory at a time, always in the same buffers. Aborts the upload on failure. */
async function uploadInParts(
  { ask }: S3Client,
  url: string,
  { start: part, reader, expected }: LargeFile,
  failure: string,
): Promise<void> {
  if ((expected ?? 0) > MAX_PARTS * MAX_PART_BYTES) throw createTooManyPartsError(failure)
  const started = requireSuccess(await ask({ method: 'POST', url: `${url}?uploads=` }), failure)
  const uploadId = readXmlElement(started.text, 'UploadId') ?? ''
  if (uploadId === '') throw createS3Error(failure, 'the store did not start the upload')
  const uploadQuery = `uploadId=${encodeURIComponent(uploadId)}`
  const uploadUrl = `${url}?${uploadQuery}`
  const etags: string[] = []
  const buffers: Buffer[] = []
  let readBytes = 0
  try {
    while (!(await reader.isAtEnd())) {
      if (etags.length === MAX_PARTS) throw createTooManyPartsError(failure)
      const missingBytes = chooseMultipartUploadPartSize(etags.length, expected) - countBytes(part)
      for (let index = 0; index < missingBytes / MIB && !(await reader.isAtEnd()); index++)
        part.push(await reader.fill((buffers[index] ??= Buffer.allocUnsafe(MIB))))
      const partUrl = `${url}?partNumber=${String(etags.length + 1)}&${uploadQuery}`
      const uploaded = requireSuccess(await ask({ method: 'PUT', url: partUrl, body: part }), failure)
      etags.push(uploaded.headers.get('etag') ?? '')
      readBytes += countBytes(part.splice(0))
    }
    const parts = etags.map(
      (etag, i) => `<Part><PartNumber>${String(i + 1)}</PartNumber><ETag>${etag}</ETag></Part>`,
    )
    const body = `<CompleteMultipartUpload>${parts.join('')}</CompleteMultipartUpload>`
    const completed = await ask({
      method: 'POST',
      url: uploadUrl,
      body,
      limitMs: COMPLETE_TIMEOUT_MS,
      resultElement: 'CompleteMultipartUploadResult',
    })
    // NoSuchUpload can mean that an earlier attempt already completed the upload, so check the object's size to find out.
    if (completed.mayBeDone && completed.text.includes('NoSuchUpload')) {
      const { status, headers } = await ask({ method: 'HEAD', url })
      if (status === 200 && Number(headers.get('content-length')) === readBytes) return
    }
    // S3 can respond with status 200 and then report an error in the body.
    if (!requireSuccess(completed, failure).text.includes('<Error>')) return
    const reason = readXmlElement(completed.text, 'Message') ?? 'the multipart upload was not completed'
    throw createS3Error(failure, reason)
  } catch (error) {
    await ask({ method: 'DELETE', url: uploadUrl }).catch(() => undefined)
    throw error
  }
}

function createTooManyPartsError(failure: string): StoreError {
  return new StoreError(
    `${failure}: it does not fit into the 10,000 parts that S3 allows for one object`,
    'back up data of this size with `backup.restic`, or into a folder',
  )
}

/** Streams an object, resuming with a range request after an interruption. */
async function* downloadObject({ open, clock }: S3Client, url: string, name: string, bucket: string): Bytes {
  const failure = `${name} cannot be read from ${bucket}`
  let offset = 0
  let etag: string | undefined
  for (let interruptions = 0; ;) {
    const remainingRange = { Range: `bytes=${offset}-`, ...(etag !== undefined && { 'If-Match': etag }) }
    const response = await open({ method: 'GET', url, headers: offset === 0 ? {} : remainingRange })
    const code = readXmlElement(response.text, 'Code') ?? ''
    if (code === 'NoSuchKey')
      throw new DamagedFileError(`${failure}: 404 NoSuchKey`, 'put the file back, or use another backup')
    if (OBJECT_REFUSED.test(code)) throw createRefusedObjectError(response, failure, undefined)
    requireSuccess(response, failure)
    if (offset > 0 && response.status !== 206)
      throw createS3Error(
        failure,
        'the download was interrupted, and the store does not support range requests',
      )
    etag ??= response.headers.get('etag') ?? undefined
    try {
      for await (const chunk of response.body) {
        countDeadBuffers(chunk.length)
        yield chunk
        offset += chunk.length
        interruptions = 0
      }
      return
    } catch (error) {
      if (++interruptions > MAX_INTERRUPTIONS)
        throw createS3Error(`the download of ${name} from ${bucket} was interrupted`, rootCauseMessage(error))
      await clock.sleep(1000 * interruptions)
    }
  }
}

/**
 * Chooses the size of one part of a multipart upload. Cloudflare R2 requires parts of equal size, so we keep the size constant
 * for as long as possible. Near S3's limit on the number of parts, the size grows to make room for another 3 TiB.
 * @see https://developers.cloudflare.com/r2/objects/multipart-objects/
 */
export function chooseMultipartUploadPartSize(index: number, expected = 0): number {
  const encryptedBytes = expected * GROWTH_BY_ENCRYPTION
  const planned = Math.max(MIN_PART_BYTES, Math.ceil(encryptedBytes / PLANNED_PARTS / MIB) * MIB)
  const partsNearS3Limit = Math.max(0, index + 1 - PLANNED_PARTS)
  const doublings = Math.ceil(partsNearS3Limit / PARTS_PER_DOUBLING)
  const grown = Math.min(MAX_GROWN_PART_BYTES, planned * 2 ** doublings)
  return Math.min(MAX_PART_BYTES, Math.max(planned, grown))
}

function requireSuccess(response: S3Answer, failure: string): S3Answer {
  const { status, text, mayBeDone } = response
  if (status < 200 || status > 299) throw createS3Error(failure, describeRefusal(response), mayBeDone)
  if (/^\s*<(!doctype html|html)/i.test(text))
    throw createS3Error(failure, 'the reply is a web page, not an S3 response')
  return response
}

function describeRefusal({ status, text }: S3Answer): string {
  return `${status} ${readXmlElement(text, 'Code') ?? ''} ${readXmlElement(text, 'Message') ?? ''}`.trim()
}

function readXmlElements(xml: string, name: string): readonly string[] {
  return listXmlContents(xml, name).map(unescapeXml)
}

function listXmlContents(xml: string, name: string): readonly string[] {
  return [...xml.matchAll(new RegExp(`<${name}>(.*?)</${name}>`, 'gs'))].map(([, content = '']) => content)
}

function readXmlElement(xml: string, name: string): string | undefined {
  return readXmlElements(xml, name)[0]
}

const XML_ENTITIES: { readonly [name: string]: string } = { lt: '<', gt: '>', quot: '"', apos: "'", amp: '&' }

function unescapeXml(text: string): string {
  return text.replaceAll(
    /&(lt|gt|quot|apos|amp|#\d{1,6}|#x[\da-fA-F]{1,5});/g,
    (_, name: string) => XML_ENTITIES[name] ?? String.fromCodePoint(Number(name.replace('#', '0'))),
  )
}
