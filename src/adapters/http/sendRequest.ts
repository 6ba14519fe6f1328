/**
 * Sends the request of a playbook's `http` step from the machine that runs runbook. TLS certificates are verified, redirects
 * are not followed, and the request is never retried.
 */
import { lookup } from 'node:dns'
import type { LookupFunction } from 'node:net'
import type { Dispatcher } from 'undici'
import { errorMessage } from '../../hosts/errors.ts'
import { isHttpUrl, MAX_ANSWER_BYTES, URL_RULE } from '../../plan/httpRequest.ts'
import { isLinkLocalOrMetadata, stripIpv6Brackets } from '../../plan/ip.ts'
import type { OpenRequest, RequestResult, SendRequest } from '../../run/request.ts'
import { createDispatcherCacheByProxy, findProxy } from './proxy.ts'

const describeRefusal = (name: string): string =>
  `${name} is a link-local or metadata address, and runbook sends no requests to such addresses`

export function explainWhyUrlIsRefused(url: string): string | undefined {
  if (!isHttpUrl(url)) return `a URL has ${URL_RULE}`
  const { hostname } = new URL(url)
  return isLinkLocalOrMetadata(stripIpv6Brackets(hostname)) ? describeRefusal(hostname) : undefined
}

/**
 * Wraps a DNS lookup so that it rejects link-local and cloud metadata addresses. The check runs inside the connection's own
 * lookup, so a host name cannot resolve to one address for the check and to another for the connection.
 */
export function refuseLinkLocalNames(resolve: LookupFunction): LookupFunction {
  return (name, options, callback) =>
    resolve(name, options, (error, found, family) => {
      const addresses = typeof found === 'string' ? [found] : (error ? [] : found).map(one => one.address)
      if (addresses.some(isLinkLocalOrMetadata)) callback(new Error(describeRefusal(name)), [])
      else callback(error, found, family)
    })
}

export function createRequestSender(env: NodeJS.ProcessEnv): SendRequest {
  const getDispatcher = createDispatcherCacheByProxy(undefined, refuseLinkLocalNames(lookup))
  return async request => {
    const problem = explainWhyUrlIsRefused(request.url)
    if (problem !== undefined) return { problem, wasSent: false }
    try {
      const { dispatcher } = await getDispatcher(findProxy(new URL(request.url), env))
      return await dispatch(dispatcher, request)
    } catch (error) {
      return { problem: errorMessage(error), wasSent: false }
    }
  }
}

/**
 * Sends the request through undici's low-level `dispatch` API. We need to know whether a failed request may have reached the
 * server, and no other undici API reports when the request gets a connection.
 */
function dispatch(dispatcher: Dispatcher, request: OpenRequest): Promise<RequestResult> {
  const { method, body = null, timeoutSeconds } = request
  const { origin, pathname, search } = new URL(request.url)
  const hasAgent = Object.keys(request.headers).some(name => name.toLowerCase() === 'user-agent')
  const headers = { ...(!hasAgent && { 'User-Agent': 'runbook' }), ...request.headers }
  const { promise, resolve } = Promise.withResolvers<RequestResult>()
  const chunks: Buffer[] = []
  let [status, bytes] = [0, 0]
  let started: Dispatcher.DispatchController | undefined
  let failure: Error | undefined
  const fail = (error: Error): void => {
    if (failure) return
    failure = error
    // If the host has several IP addresses and all fail, the AggregateError has an empty message. Use the first inner error.
    const problem = error instanceof AggregateError ? errorMessage(error.errors[0]) : error.message
    resolve({ problem, wasSent: started !== undefined })
    started?.abort(error)
  }
  // `reset` gives each request a new connection. A reused connection may have just been closed by the server, and we could then
  // not tell whether a POST had taken effect.
  const options = { origin, path: pathname + search, method, headers, body, reset: true }
  dispatcher.dispatch(
    { ...options, headersTimeout: 0, bodyTimeout: 0 },
    {
      onRequestStart(controller) {
        started = controller
        if (failure) controller.abort(failure)
      },
      onResponseStart: (_, code) => void (status = code),
      onResponseData(_, chunk) {
        bytes += chunk.length
        if (bytes > MAX_ANSWER_BYTES) fail(new Error(`the answer is larger than ${MAX_ANSWER_BYTES} bytes`))
        else chunks.push(chunk)
      },
      onResponseEnd: () => resolve({ status, body: Buffer.concat(chunks).toString() }),
      onResponseError: (_, error) => fail(error),
    },
  )
  const timer = setTimeout(
    () => fail(new Error(`timed out after ${timeoutSeconds} s`)),
    timeoutSeconds * 1000,
  )
  return promise.finally(() => clearTimeout(timer))
}
