/** Answers of which the sources allow several forms. */
import { expect, it } from 'vitest'
import { blobLinksFact } from '../../../src/products/dtr/blobLinks.ts'
import { portsFact, replicaFact } from '../../../src/products/dtr/facts.ts'
import { registrationFact } from '../../../src/products/dtr/registration.ts'
import { parseDtrSettings } from '../../../src/products/dtr/settings.ts'
import { controllerPortFact } from '../../../src/products/ucp/facts.ts'
import { LICENSE_PUT } from '../../../src/products/ucp/scripts.ts'
import { testBench } from '../procedures/testBench.ts'

const printed = (stdout: string) => ({ code: 0, stdout, stderr: '' })

it.each([
  ['0.0.0.0:443->8080/tcp', 443],
  ['0.0.0.0:443->8443/tcp, :::443->8443/tcp', 443],
  ['80/tcp, 0.0.0.0:6443->8081/tcp, [::]:9443->8080/tcp', 9443],
  ['0.0.0.0:444->9000/tcp', 444],
  ['8080/tcp', null],
])("finds UCP's port in %s", (ports, port) => {
  expect(controllerPortFact.parse(printed(`ucp-controller|${ports}\nend\n`), undefined)).toEqual({ port })
})

it.each([
  [80, 443],
  [8080, 8443],
  [8080, 4443],
  [9000, 9001],
])("finds DTR's ports in front of %i and %i", (http, https) => {
  const id = '00000000000a'
  const ports = `0.0.0.0:444->${https}/tcp, :::444->${https}/tcp, 0.0.0.0:81->${http}/tcp`
  const listed = portsFact.parse(printed(`dtr-nginx-${id}|a/b|${ports}\nend\n`), undefined)
  expect(listed?.[id]).toMatchObject({ httpPort: 81, httpsPort: 444 })
  const replicas = replicaFact.parse(
    printed(`dtr-nginx-${id}|2.9.0|Up 1 hour||${ports}\nvolumes\nend\n`),
    undefined,
  )
  expect(replicas?.[id]?.httpsPort).toBe(444)
})

it.each(['host_address', 'hostAddress'])("finds DTR's registration by %s", key => {
  expect(registrationFact.parse(printed(`${key} = "dtr"\n# end\n`), { name: 'dtr' })).toEqual({
    registered: true,
  })
})

it("takes Go's null for an empty list, but not a missing list", () => {
  const parseSettings = (list: string) => parseDtrSettings(`{}\n200\n{}\n200\n${list}\n200\nend\n`)
  expect(parseSettings('{"repositories":null}')).toMatchObject({ empty: true })
  expect(parseSettings('{}')).toBeUndefined()
  expect(blobLinksFact.parse(printed('{"jobs":null}'), undefined)).toEqual({ done: false })
})

it('sends a JWT licence as JSON, and says what to do if UCP refuses it', async () => {
  const host = testBench({
    curl: `case $* in */auth/login) echo '{"auth_token":"t"}'; exit ;; esac
for word; do case $word in @*) cat "\${word#@}" ;; esac; done; exit 22`,
  })
  const { code, stdout, stderr } = await host.run(LICENSE_PUT, ['443'], '{}\neyJa.b.c\r\n')
  expect(JSON.parse(stdout)).toMatchObject({ license_config: 'eyJa.b.c' })
  expect([code, stderr]).toEqual([22, expect.stringContaining('Admin Settings')])
})
