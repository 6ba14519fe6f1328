/**
 * Sends requests through undici's low-level `dispatch` API. The simpler `undici.request` creates a stream and an abort listener
 * for every request, which took a quarter of the CPU time when copying small images.
 */
import type { Dispatcher } from 'undici'

/** An HTTP response. The body must be read or discarded to free the connection. */
export interface RegistryResponse {
  readonly status: number
  /** Names must be given in lower case. */
  readonly headers: Pick<Headers, 'get' | 'has'>
  readonly body: ResponseBody
}

/**
 * The download pauses when this many bytes are buffered and unread. Also limits how much of an unwanted body we read before
 * closing the connection instead.
 */
const MAX_WAITING_BYTES = 256 * 1024

/** A response body that can be read once. If the connection breaks, reads return the data received so far, and then throw. */
class ResponseBody {
  private readonly controller: Dispatcher.DispatchController
  private readonly waiting: Buffer[] = []
  private waitingBytes = 0
  private outcome: 'complete' | Error | undefined
  private wakeReader: (() => void) | undefined

  constructor(controller: Dispatcher.DispatchController) {
    this.controller = controller
  }

  receive(chunk: Buffer): void {
    this.waiting.push(chunk)
    this.waitingBytes += chunk.length
    if (this.waitingBytes > MAX_WAITING_BYTES) this.controller.pause()
    this.wakeReader?.()
  }

  finish(outcome: 'complete' | Error): void {
    this.outcome ??= outcome
    this.wakeReader?.()
  }

  /** Returns the next piece, or undefined at the end. */
  async read(): Promise<Buffer | undefined> {
    if (this.waiting.length === 0 && this.outcome === undefined) this.controller.resume()
    if (this.waiting.length === 0 && this.outcome === undefined)
      await new Promise<void>(resolve => (this.wakeReader = resolve))
    const chunk = this.waiting.shift()
    if (chunk === undefined && this.outcome instanceof Error) throw this.outcome
    this.waitingBytes -= chunk?.length ?? 0
    return chunk
  }

  async bytes(): Promise<Buffer> {
    const chunks: Buffer[] = []
    for (let chunk = await this.read(); chunk; chunk = await this.read()) chunks.push(chunk)
    return Buffer.concat(chunks)
  }

  async text(): Promise<string> {
    return (await this.bytes()).toString().replace(/^\uFEFF/, '')
  }

  /** Discards the body, and ignores any read error. */
  async dump(): Promise<void> {
    for (let bytes = 0; this.outcome === undefined && bytes <= MAX_WAITING_BYTES;)
      bytes += (await this.read().catch(() => undefined))?.length ?? 0
    this.destroy()
  }

  destroy(): void {
    if (this.outcome === undefined)
      this.controller.abort(new Error('runbook cancelled the HTTP request before the response was complete'))
  }
}

/** Sends one request, and resolves when the headers of its response have arrived. */
export function dispatchRequest(
  dispatcher: Dispatcher,
  request: Dispatcher.DispatchOptions,
): Promise<RegistryResponse> {
  return new Promise((resolve, reject) => {
    let body: ResponseBody | undefined
    dispatcher.dispatch(request, {
      // Do not remove this empty method: undici checks for it to detect which version of the handler interface we implement.
      onRequestStart: () => undefined,
      onResponseStart(controller, status, raw) {
        if (status < 200) return
        body = new ResponseBody(controller)
        const get = (name: string): string | null => {
          const value = raw[name] ?? null
          return Array.isArray(value) ? value.join(', ') : value
        }
        resolve({ status, headers: { get, has: name => raw[name] !== undefined }, body })
      },
      onResponseData: (_, chunk) => body?.receive(chunk),
      onResponseEnd: () => body?.finish('complete'),
      onResponseError: (_, error) => (body ? body.finish(error) : reject(error)),
    })
  })
}
