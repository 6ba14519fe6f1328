import { expect, it } from 'vitest'
import { checkPlaybookText } from '../../../src/workflow/observe/load.ts'

const PLAYBOOK = `runbook: 1
name: t
ssh: { user: ops }
hosts: { mgr-a: 192.0.2.1, reg-a: 192.0.2.2, spare: { address: 192.0.2.3, roles: [web] } }
docker: { version: '19.03' }
ucp: { version: 3.2.6, managers: [mgr-a], adminPassword: 'env:P' }
dtr: { version: 2.7.6, externalUrl: 'https://dtr.example.com', replicas: [reg-a] }
storage: { kind: local }
steps: [{ name: s, hosts: [spare], service: { name: nginx } }]
`

async function findHelp(from: string, to: string, codes: RegExp): Promise<readonly (string | undefined)[]> {
  const { diagnostics } = await checkPlaybookText(PLAYBOOK.replace(from, to))
  return diagnostics.filter(({ code }) => codes.test(code)).map(({ help }) => help)
}

it.each([
  ['user: ops', 'sudo: true', "did you mean 'nopasswd'? Allowed values: none, nopasswd, password"],
  ['user: ops', 'sudo: yes', "did you mean 'nopasswd'? Allowed values: none, nopasswd, password"],
  ['user: ops', 'sudo: false', "did you mean 'none'? Allowed values: none, nopasswd, password"],
  ['user: ops', 'sudo: 1', 'allowed values: none, nopasswd, password'],
  ['user: ops', 'sudo: [nopasswd]', 'allowed values: none, nopasswd, password'],
  ['user: ops', 'hostKeys: false', "did you mean 'accept-new'? Allowed values: strict, accept-new"],
  ['user: ops', "port: '70000'", /^write a whole number from 1 to 65535/],
  ['user: ops', "port: '2222'", 'write it without quotes: 2222'],
  ['user: ops', 'user: 1000', "quote it: '1000'"],
  ['3.2.6', 'true', /Full product version \(X\.Y\.Z\)/],
  ["'env:P'", 'true', /^replace the value with env:NAME/],
  ['[reg-a]', 'reg-a', 'make it a list: [reg-a]'],
  ['service: { name: nginx }', "firewall: { ports: '${{ vars.p }}' }", 'make it a list: ["${{ vars.p }}"]'],
  ['[mgr-a]', 'mgr-a spare', /^write a list/],
  ['[{ name: s, hosts: [spare], service: { name: nginx } }]', 'nginx', /^write a list/],
])('offers no fix that is another error: %s as %s', async (from, to, help) => {
  expect(await findHelp(from, to, /^RB01/)).toEqual([
    help instanceof RegExp ? expect.stringMatching(help) : help,
  ])
})

it.each([
  ['[reg-a]', '[reg-a, reg-b]', "add 'reg-b' under 'hosts', or name one of these: spare"],
  ['[mgr-a]', '[mgr-a, mgr-b]', "add 'mgr-b' under 'hosts', or name one of these: spare"],
  ['[mgr-a]', '[mgr-a], workers: [meg-a]', "add 'meg-a' under 'hosts', or name one of these: spare"],
  ['[reg-a]', '[reg-b]', "did you mean 'reg-a'? If not, add 'reg-b' under 'hosts'"],
  ['[spare]', '[spare, spare2]', /^add 'spare2' under 'hosts', or name one of these: mgr-a, reg-a, /],
])('suggests no host that is listed already: %s as %s', async (from, to, help) => {
  expect(await findHelp(from, to, /^RB0201/)).toEqual([
    help instanceof RegExp ? expect.stringMatching(help) : help,
  ])
})
