import { execFileSync } from 'node:child_process'
import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http'
import { createServer as createTlsServer, type ServerOptions } from 'node:https'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { text as readText } from 'node:stream/consumers'
import { describe, expect, it, onTestFinished } from 'vitest'
import { CommandError, exits } from '../../../src/adapters/terminal/exit.ts'
import { parseCommandLine, runInvocation } from '../../../src/cli/parser.ts'
import { captureIo } from './captureIo.ts'
import { noHostOnLoopback, useHostOnLoopback } from './hostOnLoopback.ts'
import { operate } from './operated.ts'

const TOKEN = 'the "t0ken" \\ of the API'
const SECRET = '${{ secret("env:TOKEN") }}'

/** Starts a server that answers with the status at the end of the path, or else with 200. It refuses the first request for /busy. */
async function startApi(tls?: ServerOptions) {
  const seen: { line: string; headers: object; body: string }[] = []
  const server = tls ? createTlsServer(tls) : createServer()
  server.on('request', (request: IncomingMessage, response: ServerResponse) => {
    void readText(request).then(body => {
      const { method, url = '', headers } = request
      seen.push({ line: `${method} ${url}`, headers, body })
      const isBusy = url === '/busy' && seen.filter(({ line }) => line.endsWith(url)).length === 1
      const status = isBusy ? 429 : Number(/\/(\d{3})$/.exec(url)?.[1] ?? 200)
      response.writeHead(status, { location: '/moved' })
      response.end(status === 200 ? '{"id":"s-7","none":""}' : `Cannot ${method} ${url}`)
    })
  })
  await new Promise<void>(resolve => void server.listen(0, '127.0.0.1', resolve))
  onTestFinished(() => void server.close())
  const url = `http${tls ? 's' : ''}://127.0.0.1:${(server.address() as AddressInfo).port}`
  return { url, seen, listLines: () => seen.map(({ line }) => line) }
}

describe('an http step in a plan', () => {
  const HEAD = `runbook: 1\nname: own\nhosts: { h1: 198.51.100.1, h2: 198.51.100.2 }
facts: { who: { argv: [hostname] } }
vars: { server: 'https://\${{ facts.who }}', port: '\${{ size(facts.who) }}', cpus: '\${{ machine.cpus }}', next: '\${{ vars.cpus + 1 }}' }
steps:\n  - { name: Ask, hosts: h1, command: hostname, register: late }\n`
  const withStep = (step: string): string => `${HEAD}  - { name: Call, ${step} }\n`
  async function openSite(step: string) {
    const site = await operate('own', withStep(step))
    onTestFinished(site.close)
    return site
  }

  it.each([
    ["url: 'https://${{ facts.late }}/a'", 'must not select the server'],
    ["url: 'https://example.com${{ facts.late }}'", 'must not select the server'],
    ["url: '${{ vars.server }}/a'", 'must not select the server'],
    ["url: 'https://example.com:${{ vars.port }}/a'", 'must not select the server'],
    ["url: 'https://192.0.2.${{ vars.next }}/a'", 'must not select the server'],
    ["url: 'https://a:b@example.com'", 'is no URL'],
    ["url: 'https://example.com', insecure: true", 'always verifies'],
    ["url: 'https://example.com', json: { a: 1 }", 'a GET request cannot have a body'],
    ["url: 'https://example.com', method: POST", 'for each of its hosts'],
  ])('is refused from the controller with %s', async (keys, message) => {
    const site = await openSite('command: hostname')
    writeFileSync(join(site.folder, 'own.yml'), withStep(`http: { from: controller, ${keys} }`))
    const { code, text } = await site.type('runbook plan own.yml')
    expect(text).toContain(message)
    expect(code).not.toBe(0)
  })

  it.each([
    ['https://example.com:${{ item }}/', true],
    ['https://example.com/${{ item }}', false],
  ])('traces a number of a host through a loop to %s', async (url, isRefused) => {
    const site = await openSite('command: hostname')
    const step = `forEach: ['\${{ vars.cpus }}'], http: { from: controller, url: '${url}' }`
    writeFileSync(join(site.folder, 'own.yml'), withStep(step))
    const { code, text } = await site.type('runbook plan own.yml')
    expect([code !== 0, text.includes('must not select the server')]).toEqual([isRefused, isRefused])
  })

  it.each(['host', 'controller'])(
    'is shown, and sends nothing on simulated hosts, from the %s',
    async from => {
      const api = await startApi()
      const http = `{ from: ${from}, method: POST, url: '${api.url}/\${{ facts.late }}', json: { key: '\${{ secret("env:S3_KEY") }}' } }`
      const site = await openSite(`once: true, register: answer, http: ${http}`)
      const { text } = await site.type('runbook plan own.yml')
      expect(text).toContain(`POST ${api.url}/\${{ facts.late }}, from the ${from}`)
      expect(text).toContain('{"key":"secret://env:S3_KEY"}')
      const { code } = await site.type('runbook apply own.yml --yes')
      expect([code, api.seen]).toEqual([0, []])
    },
  )

  it('can be rehearsed with a later step that reads its answer', async () => {
    const http = "{ from: controller, method: POST, url: 'https://example.com' }"
    const site = await openSite(`hosts: h1, register: { name: made, format: json }, http: ${http} }
  - { name: Use, hosts: h1, show: '\${{ facts.made.items.id }}'`)
    const { code, text } = await site.type('runbook plan own.yml --offline --rehearse')
    expect([code, text]).toEqual([0, expect.stringContaining("would need an operator's decision")])
  })
})

describe.skipIf(noHostOnLoopback !== undefined)('an http step on a real host', { timeout: 120_000 }, () => {
  const { folder, at, writePlaybook } = useHostOnLoopback()
  let count = 0
  function openSite(steps: readonly object[], env = {}) {
    const name = `site${++count}`
    const file = writePlaybook(steps, name)
    const type = async (verb: string, flags = '') => {
      const captured = captureIo(folder, { env: { TOKEN, ...env } })
      const subject = verb === 'apply' ? `${file} --yes` : readdirSync(at(name)).find(id => /^\d/.test(id))
      const words = `${verb} ${subject} --runs-dir ${name} ${flags}`.trim().split(' ')
      const code = await runInvocation(parseCommandLine(words), captured.io).catch((error: unknown) => {
        if (!(error instanceof CommandError)) throw error
        captured.io.err(`${error.message}\n${error.help}`)
        return exits[error.exit]
      })
      return { code, text: (captured.out + captured.err).replaceAll(/\s+/g, ' ') }
    }
    const listFiles = () =>
      readdirSync(at(name), { recursive: true, withFileTypes: true })
        .filter(entry => entry.isFile())
        .map(entry => join(entry.parentPath, entry.name))
    const readStored = () => listFiles().reduce((all, path) => all + readFileSync(path, 'utf8'), '')
    return { type, listFiles, readStored }
  }

  describe.each(['host', 'controller'])('from the %s', from => {
    it('sends headers and JSON, registers the answer, and keeps an empty value out of a path', async () => {
      const api = await startApi()
      const json = {
        key: SECRET,
        text: `a "b"\n${SECRET}`,
        list: [1, '${{ 1 + 1 }}', null],
        host: '${{ host.name }}',
      }
      const site = openSite([
        {
          http: { from, method: 'POST', url: `${api.url}/new`, headers: { 'X-Key': SECRET }, json },
          register: { name: 'made', format: 'json' },
        },
        {
          http: {
            from,
            method: 'DELETE',
            url: `${api.url}/\${{ facts.made.id }}/404`,
            status: [204, 404],
            user: 'a',
            password: SECRET,
          },
        },
        { http: { from, method: 'DELETE', url: `${api.url}/all/\${{ facts.made.none }}` } },
      ])
      expect([(await site.type('apply', '--dry-run')).code, api.seen]).toEqual([0, []])
      const { code, text } = await site.type('apply')
      expect(text).toContain('is empty, so the path would be "/all/"')
      expect([code, api.listLines()]).toEqual([15, ['POST /new', 'DELETE /s-7/404']])
      const [post, removal] = api.seen
      expect(post?.headers).toMatchObject({ 'x-key': TOKEN, 'content-type': 'application/json' })
      expect(JSON.parse(post?.body ?? '')).toEqual({
        key: TOKEN,
        text: `a "b"\n${TOKEN}`,
        list: [1, 2, null],
        host: 'h1',
      })
      expect(removal?.headers).toMatchObject({ authorization: `Basic ${btoa(`a:${TOKEN}`)}` })
      expect(text + site.readStored()).not.toContain('t0ken')
    })

    it('asks before it repeats a POST that may have taken effect, and hides a secret URL', async () => {
      const api = await startApi()
      const http = { from, method: 'POST', url: '${{ secret("env:HOOK") }}' }
      const site = openSite([{ http, retries: 2, retryDelaySeconds: 0 }], { HOOK: `${api.url}/h00k/500` })
      const { code, text } = await site.type('apply')
      expect(text).toContain('status 500, and 2xx is expected: Cannot POST /(hidden)')
      expect([
        code,
        (await site.type('resume')).code,
        (await site.type('resume', '--edited --yes')).code,
      ]).toEqual([17, 17, 17])
      expect((await site.type('resume', '--assume step.http@h1:step-1=done')).code).toBe(0)
      expect(api.listLines()).toEqual(['POST /h00k/500'])
      expect(text + site.readStored()).not.toContain('h00k')
    })

    it('asks before it repeats a POST that the server has refused, and cleans up meanwhile', async () => {
      const api = await startApi()
      const steps = [{ name: 'Post', http: { from, method: 'POST', url: `${api.url}/400` }, retries: 1 }]
      const site = openSite([{ steps, always: [{ name: 'Tidy', http: { url: `${api.url}/tidy` } }] }])
      const again = '--assume step.http@h1:post=not-done'
      for (const [verb, flags] of [['apply'], ['resume'], ['resume', '--edited --yes']] as const) {
        const { code, text } = await site.type(verb, flags)
        expect(text).toContain('the server answered with status 400, and 2xx is expected: Cannot POST /400')
        expect([code, text]).toEqual([17, expect.stringContaining(again)])
      }
      expect(api.listLines()).toEqual(['POST /400', 'GET /tidy'])
      await site.type('resume', again)
      expect((await site.type('resume', '--assume step.http@h1:post=done')).code).toBe(0)
      expect(api.listLines().slice(2)).toEqual(['POST /400', 'GET /tidy', 'GET /tidy'])
    })

    it.each([
      ['a repeatable POST', { method: 'POST', repeatable: true }, '/503', 2],
      ['a redirected GET', {}, '/302', 2],
    ])('fails at %s', async (_, keys, path, times) => {
      const api = await startApi()
      const site = openSite([
        { http: { from, url: api.url + path, ...keys }, retries: 1, retryDelaySeconds: 0 },
      ])
      const { code, text } = await site.type('apply')
      expect(text).toContain(`the server answered with status ${path.slice(1)}`)
      expect([code, api.seen.length]).toEqual([15, times])
    })

    it('retries a POST that never left, and no POST that its group has finished', async () => {
      const api = await startApi()
      const post = (url: string) => ({ from, method: 'POST', url })
      const again = { retries: 1, retryDelaySeconds: 0 }
      const inner = [
        { name: 'Post', http: post(`${api.url}/once`) },
        { name: 'Flaky', command: `test -e ${at(from)} || { touch ${at(from)}; false; }` },
      ]
      const site = openSite([
        { steps: inner, ...again },
        { http: post(api.url.replace('http', 'https')), ...again },
      ])
      const { code, text } = await site.type('apply')
      expect(text).toContain('the request was not sent')
      expect([code, api.listLines()]).toEqual([15, ['POST /once']])
      expect(site.readStored()).toMatch(/"attempt":2[^\n]*step-2"|step-2"[^\n]*"attempt":2/)
    })
  })

  describe('with a finished POST in a group that was cleaned up', () => {
    async function failInGroup(cleanup = 'close') {
      const api = await startApi()
      const post = (name: string) => ({
        name,
        http: { from: 'controller', method: 'POST', url: `${api.url}/${name}` },
      })
      const get = (name: string) => ({ name, http: { from: 'controller', url: `${api.url}/${name}` } })
      const flag = at(`flag${count}`)
      const flaky = { name: 'flaky', command: `test -e ${flag} || { touch ${flag}; false; }` }
      const site = openSite([
        { steps: [get('before'), post('open'), get('after'), flaky], always: [post(cleanup)] },
      ])
      expect((await site.type('apply')).text).toContain('failed: flaky')
      return { ...site, listLaterLines: () => api.listLines().slice(4) }
    }

    it.each(['', '--edited --yes'])('asks, and follows the answer, in resume %s', async flags => {
      const site = await failInGroup()
      const { code, text } = await site.type('resume', flags)
      expect(text).toContain('--assume step.http@h1:open=done,step.http@h1:close=done')
      expect([code, site.listLaterLines()]).toEqual([17, []])
      const answer = '--assume step.http@h1:open=done,step.http@h1:close=not-done'
      expect((await site.type('resume', `${answer} ${flags}`)).code).toBe(0)
      expect(site.listLaterLines()).toEqual(['GET /before', 'GET /after', 'POST /close'])
    })

    it('asks again about a POST with which the resume has finished the cleanup', async () => {
      const site = await failInGroup('busy')
      const answer = '--assume step.http@h1:open=done,step.http@h1:busy=not-done'
      expect([(await site.type('resume', answer)).code, site.listLaterLines()]).toEqual([17, ['POST /busy']])
      expect((await site.type('resume', answer)).code).toBe(0)
      expect(site.listLaterLines()).toEqual(['POST /busy', 'GET /before', 'GET /after', 'POST /busy'])
    })

    it('refuses a new plan that would send it again', async () => {
      const site = await failInGroup()
      for (const { code, text } of [await site.type('apply'), await site.type('resume', '--replan --yes')])
        expect([code, text]).toEqual([12, expect.stringContaining('RB0969')])
      expect(site.listLaterLines()).toEqual([])
    })
  })

  it('sends nothing to a server with an unknown certificate, unless a host is told to accept it', async () => {
    const [key, cert] = [at('key.pem'), at('cert.pem')]
    const request = 'req -x509 -newkey ed25519 -nodes -subj /CN=127.0.0.1 -addext subjectAltName=IP:127.0.0.1'
    execFileSync('openssl', [...request.split(' '), '-keyout', key, '-out', cert], { stdio: 'ignore' })
    const api = await startApi({ key: readFileSync(key), cert: readFileSync(cert) })
    const apply = (keys: object) =>
      openSite([{ http: { url: api.url, method: 'POST', ...keys } }]).type('apply')
    expect((await apply({ from: 'controller' })).text).toContain('the request was not sent: self-signed')
    expect((await apply({})).text).toContain('the request was not sent: curl ended with 60')
    expect((await apply({ insecure: true, method: 'HEAD' })).code).toBe(0)
    expect(api.listLines()).toEqual(['HEAD /'])
  })

  it('notices a POST of the controller that the journal lacks', async () => {
    const api = await startApi()
    const site = openSite([{ http: { from: 'controller', method: 'POST', url: `${api.url}/500` } }])
    await site.type('apply')
    const journal = site.listFiles().find(path => /journal[^/]*$/.test(path)) ?? ''
    const lines = readFileSync(journal, 'utf8').split(/(?<=\n)/)
    writeFileSync(
      journal,
      lines
        .slice(
          0,
          lines.findIndex(line => line.includes('"step-started"')),
        )
        .join(''),
    )
    const { code, text } = await site.type('resume')
    expect(text).toContain('an interrupted run may already have sent the request')
    expect([code, api.seen.length]).toEqual([17, 1])
  })
})
