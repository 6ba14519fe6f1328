import { spawn, spawnSync } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { createServer } from 'node:https'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describe, expect, it } from 'vitest'
import {
  LIST_CERTIFICATES_SCRIPT,
  CONFIG_GET,
  CONFIG_SET,
  CURL_AS_ADMIN_SCRIPT,
  LICENSE_PUT,
} from '../../../../src/products/ucp/scripts.ts'
import { whyMissing } from '../../../support/programs.ts'
import { testBench } from '../../procedures/testBench.ts'

const has = (program: string): boolean => whyMissing(program) === undefined
const shells = [['sh'], ...(has('dash') ? [['dash']] : []), ...(has('busybox') ? [['busybox', 'sh']] : [])]
const isReady = has('curl') && has('openssl')
const DOCUMENT =
  '[auth]\n  backend = "managed"\n  bind_password = "hidden"\n\n[scheduling_configuration]\n  default_node_orchestrator = "swarm"\n\n[cluster_config]\n  controller_port = 443\n  pod_cidr = "172.20.0.0/16"\n'

interface Fake {
  readonly port: number
  readonly heard: string[]
  toml: string
  license: string
  /** Makes the login fail as it does while UCP's auth store has no majority. */
  isBroken?: true
}

/** A UCP of a few lines behind real TLS, which keeps what it is given. */
async function withUcp(use: (fake: Fake) => Promise<void>): Promise<void> {
  const folder = mkdtempSync(join(tmpdir(), 'runbook-ucp-'))
  const made = spawnSync('openssl', [
    'req',
    '-x509',
    '-newkey',
    'ec',
    '-pkeyopt',
    'ec_paramgen_curve:P-256',
    '-nodes',
    '-days',
    '2',
    '-subj',
    '/CN=ucp',
    '-keyout',
    join(folder, 'key'),
    '-out',
    join(folder, 'cert'),
  ])
  if (made.status !== 0) throw new Error(made.stderr.toString())
  const fake: Fake = { port: 0, heard: [], toml: DOCUMENT, license: '' }
  const server = createServer(
    { key: readFileSync(join(folder, 'key')), cert: readFileSync(join(folder, 'cert')) },
    (request, response) => {
      let body = ''
      request.on('data', chunk => (body += String(chunk)))
      request.on('end', () => {
        fake.heard.push(`${request.method ?? ''} ${request.url ?? ''}`)
        const isAdmin = request.headers.authorization === 'Bearer tok-en'
        if (fake.isBroken) response.writeHead(500).end('{"message":"internal error"}')
        else if (request.url === '/auth/login') {
          const isRight = body === '{"username":"admin","password":"p\\"w$x"}'
          response
            .writeHead(isRight ? 200 : 401)
            .end(isRight ? '{"auth_token":"tok-en"}' : '{"message":"unauthorized"}')
        } else if (!isAdmin) response.writeHead(401).end()
        else if (request.method === 'GET') response.end(fake.toml)
        else {
          if (request.method === 'PUT') fake.toml = body
          else fake.license = body
          response.end()
        }
      })
    },
  )
  await new Promise<void>(done => server.listen(0, '127.0.0.1', done))
  try {
    await use(Object.assign(fake, { port: (server.address() as AddressInfo).port }))
  } finally {
    server.closeAllConnections()
    await new Promise(done => server.close(done))
    rmSync(folder, { recursive: true })
  }
}

function run(
  shell: readonly string[],
  script: string,
  words: readonly string[],
  stdin: string,
): Promise<{ code: number | null; stdout: string; stderr: string }> {
  const [program = 'sh', ...first] = shell
  return new Promise(done => {
    const child = spawn(program, [...first, '-c', script, 'runbook-test', ...words])
    let [stdout, stderr] = ['', '']
    child.stdout.on('data', chunk => (stdout += String(chunk)))
    child.stderr.on('data', chunk => (stderr += String(chunk)))
    child.on('close', code => {
      done({ code, stdout, stderr })
    })
    child.stdin.end(stdin)
  })
}

const LOGIN = '{"username":"admin","password":"p\\"w$x"}'

if (!isReady) process.stderr.write('scripts of UCP are not run: curl or openssl is not installed here\n')

describe.skipIf(!isReady)('the named scripts, run by real shells with real curl', () => {
  it.each(shells)('%s %s: reads one section and lets nothing else out', async (...shell) => {
    await withUcp(async fake => {
      const observed = await run(
        shell.filter(Boolean),
        CONFIG_GET,
        [String(fake.port), 'scheduling_configuration'],
        LOGIN,
      )
      expect(observed).toEqual({
        code: 0,
        stdout: '  default_node_orchestrator = "swarm"\n\n# pod_cidr="172.20.0.0/16"\n# end\n',
        stderr: '',
      })
    })
  })

  it.each(shells)('%s %s: sets one key and leaves the rest as it was', async (...shell) => {
    await withUcp(async fake => {
      const words = [String(fake.port), 'scheduling_configuration', 'enable_admin_ucp_scheduling', 'true']
      expect(await run(shell.filter(Boolean), CONFIG_SET, words, LOGIN)).toMatchObject({
        code: 0,
        stderr: '',
      })
      expect(fake.toml).toBe(
        DOCUMENT.replace('"swarm"\n\n', '"swarm"\n\n  enable_admin_ucp_scheduling = true\n'),
      )
      await run(shell.filter(Boolean), CONFIG_SET, [...words.slice(0, 3), 'false'], LOGIN)
      expect(fake.toml).toBe(
        DOCUMENT.replace('"swarm"\n\n', '"swarm"\n\n  enable_admin_ucp_scheduling = false\n'),
      )
      await run(shell.filter(Boolean), CONFIG_SET, [String(fake.port), 'new_section', 'key', '"a"'], LOGIN)
      expect(fake.toml.endsWith('  pod_cidr = "172.20.0.0/16"\n[new_section]\n  key = "a"\n')).toBe(true)
      // The name of a directory may have a backslash or quotes: TOML wants them as they were written for it.
      const name = String.raw`"CN=Muller\\, A,OU=\"it\""`
      await run(shell.filter(Boolean), CONFIG_SET, [String(fake.port), 'new_section', 'key', name], LOGIN)
      expect(fake.toml.endsWith(`[new_section]\n  key = ${name}\n`)).toBe(true)
    })
  })

  it('gives a licence of several lines as it is', async () => {
    await withUcp(async fake => {
      const license = '{"key_id":"k",\n "authorization":"a"}'
      expect(await run(['sh'], LICENSE_PUT, [String(fake.port)], `${LOGIN}\n${license}`)).toMatchObject({
        code: 0,
      })
      expect(JSON.parse(fake.license)).toEqual({
        auto_refresh: true,
        license_config: JSON.parse(license) as unknown,
      })
    })
  })

  it('says that the login was refused, and changes nothing', async () => {
    await withUcp(async fake => {
      const observed = await run(
        ['sh'],
        CONFIG_SET,
        [String(fake.port), 'a', 'b', 'c'],
        '{"username":"admin","password":"no"}',
      )
      expect(observed).toMatchObject({ code: 22, stderr: 'UCP refused the login of its administrator\n' })
      expect(fake.toml).toBe(DOCUMENT)
    })
  })

  it('does not blame the password for an error of UCP', async () => {
    await withUcp(async fake => {
      fake.isBroken = true
      const ask = (script: string) => run(['sh'], script, [String(fake.port), '--version'], LOGIN)
      const message = 'UCP answered the login with HTTP 500 and no session token\n'
      expect(await ask(CONFIG_GET)).toEqual({ code: 22, stdout: '', stderr: message })
      expect(await ask(CURL_AS_ADMIN_SCRIPT)).toEqual({ code: 0, stdout: message, stderr: '' })
    })
  })

  it("ends with curl's 7 where nobody listens", async () => {
    let closedPort = 0
    await withUcp(async ({ port }) => {
      closedPort = await Promise.resolve(port)
    })
    expect(await run(['sh'], CONFIG_GET, [String(closedPort), 'a'], LOGIN)).toMatchObject({
      code: 7,
      stdout: '',
    })
  })
})

it('reads the configuration of a UCP 3.0 from the swarm, whose manual names no API for it', async () => {
  const one = testBench({
    curl: `case "$*" in *auth/login) echo '{"auth_token":"tok-en"}' ;; *) exit 22 ;; esac`,
    docker: `case "$*" in "service inspect"*ucp-agent) echo com.docker.ucp.config-3 ;; "config inspect"*-3) printf '[a]\\nb = 1\\n' ;; *) exit 1 ;; esac`,
  })
  expect(await one.run(CONFIG_GET, ['443', 'a'], LOGIN)).toMatchObject({ code: 0, stdout: 'b = 1\n# end\n' })
  const other = testBench({
    curl: `case "$*" in *auth/login) echo '{"auth_token":"tok-en"}' ;; *) exit 22 ;; esac`,
    docker: 'exit 1',
  })
  expect(await other.run(CONFIG_GET, ['443', 'a'], LOGIN)).toMatchObject({ code: 22, stdout: '' })
})

it('sets a key of a UCP 3.0 as its manual does: a config of its own number, which the agents get', async () => {
  const one = testBench({
    curl: `case "$*" in *auth/login) echo '{"auth_token":"tok-en"}' ;; *) exit 22 ;; esac`,
    docker: `case "$*" in
      "service inspect"*ucp-agent) echo com.docker.ucp.config-9 ;;
      "config inspect"*-9) printf '[a]\\nb = 1\\n' ;;
      "config ls"*) printf '%s\\n' com.docker.license com.docker.ucp.config-10 com.docker.ucp.config-9 ;;
      "config create "*) cat "$4" > $BENCH/made; echo "$3" >> $BENCH/did ;;
      "service update "*) shift 2; echo "$*" >> $BENCH/did ;;
      *) exit 1 ;;
    esac`,
  })
  expect(await one.run(CONFIG_SET, ['443', 'a', 'c', 'true'], LOGIN)).toEqual({
    code: 0,
    stdout: '',
    stderr: '',
  })
  expect(readFileSync(join(one.dir, 'made'), 'utf8')).toBe('[a]\nb = 1\n  c = true\n')
  // One that was made and never used keeps its number: a run that broke off has left it.
  expect(readFileSync(join(one.dir, 'did'), 'utf8').split('\n')).toEqual([
    'com.docker.ucp.config-11',
    '--detach --config-rm com.docker.ucp.config-9 --config-add source=com.docker.ucp.config-11,target=/etc/ucp/ucp.toml ucp-agent',
    '',
  ])
})

describe('the certificate script', () => {
  it('parses in every shell at hand', () => {
    for (const [program = 'sh', ...first] of shells) {
      expect(spawnSync(program, [...first, '-n', '-c', LIST_CERTIFICATES_SCRIPT]).status).toBe(0)
    }
  })
})
