/** Sends the request of an `http` step from the controller. It verifies TLS, follows no redirect, and never repeats. */
import { lookup } from 'node:dns'
import type { LookupFunction } from 'node:net'
import type { Dispatcher } from 'undici'
import { errorMessage } from '../../hosts/errors.ts'
import { isHttpUrl, MAX_ANSWER_BYTES, URL_RULE } from '../../plan/httpRequest.ts'
import { isLinkLocalOrMetadata, stripIpv6Brackets } from '../../plan/ip.ts'
import type { OpenRequest, RequestResult, SendRequest } from '../../run/request.ts'
import { createDispatcherCacheByProxy, findProxy } from './proxy.ts'

const describeRefusal = (name: string): string =>
  `${name} is a link-local or metadata address, to which the controller sends nothing`

export function explainWhyUrlIsRefused(url: string): string | undefined {
  if (!isHttpUrl(url)) return `a URL has ${URL_RULE}`
  const { hostname } = new URL(url)
  return isLinkLocalOrMetadata(stripIpv6Brackets(hostname)) ? describeRefusal(hostname) : undefined
}

/** Checks the very addresses that the connection uses, so a name cannot change its address after the check. */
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

/** Only this low-level interface of undici tells whether the request has reached a connection. */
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
    // With several addresses, the error has no message of its own.
    const problem = error instanceof AggregateError ? errorMessage(error.errors[0]) : error.message
    resolve({ problem, wasSent: started !== undefined })
    started?.abort(error)
  }
  // `reset` gives each request its own connection. On one that the server has just closed, a POST would be in doubt.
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
  const timer = setTimeout(() => fail(new Error(`${timeoutSeconds} s have passed`)), timeoutSeconds * 1000)
  return promise.finally(() => clearTimeout(timer))
}
