import { execFileSync } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { createServer } from 'node:https'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { describe, expect, it, onTestFinished } from 'vitest'
import { routeScript } from '../../../../src/products/balancer/ucpRoute.ts'
import { preferBalancedUrlScript } from '../../../../src/products/dtr/scripts.ts'
import { FATAL_LINE } from '../../../../src/products/docker/api.ts'
import { testBench } from '../../procedures/testBench.ts'

describe("the script that tries UCP's balanced name", () => {
  /** Serves UCP's two paths on loopback, with a certificate for `name`. */
  async function tryServer(name: string, pingStatus: number, isListening = true): Promise<string> {
    const shell = testBench()
    const [keyPath, certPath] = [join(shell.dir, 'key'), join(shell.dir, 'cert')]
    const request = 'req -x509 -nodes -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -subj /CN=ucp'.split(
      ' ',
    )
    const files = ['-keyout', keyPath, '-out', certPath]
    execFileSync('openssl', [...request, '-addext', `subjectAltName=${name}`, ...files], { stdio: 'ignore' })
    const cert = readFileSync(certPath)
    const server = createServer({ cert, key: readFileSync(keyPath) }, ({ url }, response) => {
      response.writeHead(url === '/ca' ? 200 : pingStatus).end(url === '/ca' ? cert : '')
    })
    await once(server.listen(0, '127.0.0.1'), 'listening')
    const { port } = server.address() as AddressInfo
    if (isListening) onTestFinished(() => void server.close())
    else await once(server.close(), 'close')
    return (await shell.run(routeScript, [`127.0.0.1:${port}`, ''])).stdout
  }

  it('tells an open route from each obstacle', async () => {
    expect(await tryServer('IP:127.0.0.1', 200)).toMatch(/^open\n-----BEGIN CERTIFICATE/)
    expect(await tryServer('DNS:other.test', 200)).toBe('untrusted\n')
    expect(await tryServer('IP:127.0.0.1', 500)).toBe('unhealthy\n')
    expect(await tryServer('IP:127.0.0.1', 200, false)).toBe('unreachable\n')
    const unresolved = await testBench({ curl: 'exit 6' }).run(routeScript, ['ucp.test', 'ucp.test'])
    expect(unresolved.stdout).toBe('unresolved\n')
  })

  it('does not believe /etc/hosts', async () => {
    const shell = testBench({ getent: 'exit 2', curl: 'exit 0' })
    expect((await shell.run(routeScript, ['localhost:8443', 'localhost'])).stdout).toBe('hosts-file\n')
  })
})

describe('the script that prefers the balanced URL', () => {
  async function run(routes: string, atBalancer: string) {
    const shell = testBench({ docker: `echo "$3|$5"; [ "$3" != https://lb ] || { ${atBalancer}; }` })
    const command = ['docker', 'reconfigure', '--ucp-url', 'https://m1', '--ucp-ca', 'a CA']
    const { code, stdout } = await shell.run(preferBalancedUrlScript, ['https://lb', routes, ...command])
    expect([code, new RegExp(FATAL_LINE).test(stdout)]).toEqual([0, false])
    return stdout.match(/^https.*/gm)
  }

  it('uses it only if every route is open', async () => {
    expect(await run('open open ', 'true')).toEqual(['https://lb|a CA'])
    expect(await run('open unreachable ', 'true')).toEqual(['https://m1|a CA'])
  })

  it.each(['exit 1', 'echo FATA[0003] 504'])('goes to the manager after: %s', async failure => {
    expect(await run('open ', failure)).toEqual(['https://lb|a CA', 'https://m1|a CA'])
  })
})
