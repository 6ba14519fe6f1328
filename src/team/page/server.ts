import { once } from 'node:events'
import { createServer, type Server } from 'node:http'
import { CommandError } from '../../adapters/terminal/exit.ts'
import { CONTENT_POLICY } from './html.ts'

/** How long the rendered status page is cached, to limit database queries. */
const CACHE_MS = 5000

/**
 * Serves the team's status page on localhost only, because the page has no login.
 * @param publicUrl the page's URL on a reverse proxy, if there is one
 * @throws CommandError if the port cannot be used
 */
export async function servePage(
  port: number,
  publicUrl: string | undefined,
  render: () => Promise<string>,
  log: (text: string) => void,
): Promise<Server> {
  // Accept only these Host headers, because a web site could point its own domain at 127.0.0.1 (DNS rebinding).
  const hostNames = ['127.0.0.1', 'localhost', publicUrl === undefined ? undefined : toHostName(publicUrl)]
  let cached: { readonly page: Promise<string>; readonly untilMs: number } | undefined
  const server = createServer((request, response) => {
    const answer = (status: number, body: string, type = 'text/plain'): void =>
      void response
        .writeHead(status, {
          'Content-Type': `${type}; charset=utf-8`,
          'Content-Security-Policy': `${CONTENT_POLICY}; frame-ancestors 'none'`,
          'X-Content-Type-Options': 'nosniff',
          'Cache-Control': 'no-store',
          Allow: 'GET, HEAD',
        })
        .end(body)
    if (!hostNames.includes(toHostName(`http://${request.headers.host ?? ''}`)))
      return answer(421, 'The requested host name does not match `link` in team.yml.\n')
    if (request.method !== 'GET' && request.method !== 'HEAD') return answer(405, 'This page is read-only.\n')
    if (request.url?.split('?')[0] !== '/') return answer(404, 'The page is at /.\n')
    if (cached === undefined || performance.now() > cached.untilMs)
      cached = { page: render(), untilMs: performance.now() + CACHE_MS }
    cached.page.then(
      page => answer(200, page, 'text/html'),
      (error: unknown) => {
        log(`the page could not be generated: ${(error as Error).message}\n`)
        answer(503, 'The page could not be generated. See the log of `runbook team page`.\n')
      },
    )
  })
  await once(server.listen(port, '127.0.0.1'), 'listening').catch((error: unknown) => {
    throw new CommandError(
      'usage',
      `port ${port} cannot be used: ${(error as Error).message}`,
      'choose another port with --listen',
    )
  })
  return server
}

const toHostName = (url: string): string => (URL.canParse(url) ? new URL(url).hostname : '')
