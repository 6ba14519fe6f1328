/** Nobody gains a right by the export and import of DTR's settings, and nobody loses one without being named. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, it } from 'vitest'
import type { ProjectSettings } from '../../../../src/procedures/migrate/harborSettings.ts'
import { exportSettings, importSettings } from '../../../../src/workflow/migrate/settings.ts'
import { loadSettingsFile } from '../../../../src/workflow/migrate/settingsFile.ts'
import { captureIo } from '../../../e2e/cli/captureIo.ts'
import { json, TokenFront } from '../../adapters/imageCopy/tokenFront.ts'
import { HarborMock } from './harborMock.ts'

const login = { username: 'admin', password: 'pass word' }
const READERS = 'CN=Readers,OU=Groups,DC=test'
const ORGANIZATION = '/enzi/v0/accounts/pay'
const listMembers = (name: string, isAdmin = false) => ({ members: [{ member: { name }, isAdmin }] })
const follow = (groupDN: string) => ({ enableSync: true, selectGroupMembers: true, groupDN })

let dtr: TokenFront
let harbor: HarborMock
let folder: string
/** DTR's answers: ann owns pay, the team front (kim) may push to pay/web, and the team readers (bob) may pull all of pay. */
let answers: Record<string, object>

beforeEach(async () => {
  answers = {
    '/api/v0/repositories': {
      repositories: ['web', 'ledger'].map(name => ({
        namespace: 'pay',
        name,
        namespaceType: 'organization',
      })),
    },
    [`${ORGANIZATION}/members`]: listMembers('ann', true),
    [`${ORGANIZATION}/teams`]: { teams: ['front', 'readers'].map(name => ({ id: name, name })) },
    [`${ORGANIZATION}/teams/front/members`]: listMembers('kim'),
    [`${ORGANIZATION}/teams/readers/members`]: listMembers('bob'),
    '/api/v0/accounts/pay/teams/front/repositoryAccess': {
      repositoryAccessList: [{ accessLevel: 'read-write', repository: { name: 'web' } }],
    },
    '/api/v0/repositoryNamespaces/pay/teamAccess': {
      teamAccessList: [{ accessLevel: 'read-only', team: { id: 'readers' } }],
    },
  }
  folder = mkdtempSync(join(tmpdir(), 'runbook-rights-'))
  dtr = new TokenFront()
  dtr.instead = ({ url = '' }, response) => {
    json(response, 200, answers[new URL(url, 'http://dtr').pathname] ?? [])
    return true
  }
  harbor = new HarborMock()
  await Promise.all([dtr.start(), harbor.start()])
  harbor.registryPort = Number(new URL(dtr.url).port)
  harbor.users.push('ann', 'bob', 'kim')
})
afterEach(() => {
  dtr.done()
  harbor.done()
  rmSync(folder, { recursive: true })
  expect(harbor.violations).toEqual([])
})

async function exportFile(selection = {}): Promise<string> {
  const source = { url: dtr.url, members: [dtr.member], login }
  await exportSettings(source, { except: [], ...selection }, 'settings.yml', captureIo(folder).io)
  return readFileSync(join(folder, 'settings.yml'), 'utf8')
}

/** Imports the exported file, or else a file with these settings. Returns what is printed. */
async function importFile(pay?: ProjectSettings): Promise<string> {
  const document = { format: 'runbook.harbor-settings/1', projects: { pay } }
  if (pay) writeFileSync(join(folder, 'settings.yml'), JSON.stringify(document))
  const captured = captureIo(folder)
  const projects = loadSettingsFile('settings.yml', folder)
  await importSettings(
    { url: harbor.url, members: [], login },
    projects,
    { dryRun: false, yes: true },
    captured.io,
  )
  return captured.out
}

/** Maps each member but the project's creator to its role: 1 is projectAdmin, 2 developer, 3 guest. */
function readRoles(): object {
  const members = harbor.list('/projects/pay/members').slice(1)
  return Object.fromEntries(members.map(entry => [String(entry['entity_name']), entry['role_id']]))
}

it('gives only the roles that also hold for the repositories beside --only', async () => {
  await importFile({})
  harbor.list('/repositories').push({ name: 'pay/web' }, { name: 'pay/ledger' })
  expect(await exportFile({ only: ['pay/web'] })).toContain(
    'kim: read-write on pay/web; the role would apply',
  )
  await importFile()
  expect(readRoles()).toEqual({ ann: 1, bob: 3 })
})

it('neither adds nor raises a role that opens a repository which the file lacks, but lowers one', async () => {
  await importFile({ members: { ann: 'projectAdmin', bob: 'guest' } })
  harbor.list('/repositories').push({ name: 'pay/web' }, { name: 'pay/ledger' })
  const members = { ann: 'guest', bob: 'developer', kim: 'developer' } as const
  expect(await importFile({ members, repositories: { web: {} } })).toMatch(
    /! by hand: pay: add kim as developer.* pay\/ledger/,
  )
  expect(readRoles()).toEqual({ ann: 3, bob: 3 })
  await importFile({ members, repositories: { web: {}, ledger: {} } })
  expect(readRoles()).toEqual({ ann: 3, bob: 2, kim: 2 })
})

it('keeps LDAP groups as groups, and changes nothing the second time', async () => {
  answers[`${ORGANIZATION}/teams/readers/memberSyncConfig`] = follow(READERS)
  answers[`${ORGANIZATION}/adminMemberSyncConfig`] = follow('cn=owners, dc=test')
  harbor.authMode = 'ldap_auth'
  harbor.directoryGroups.push(READERS, 'cn=owners,dc=test')
  expect(await exportFile()).toContain(`${READERS}: guest # team pay/readers (now bob)`)
  await importFile()
  expect(readRoles()).toEqual({ Readers: 3, owners: 1 })
  expect(await importFile()).toMatch(/^0 changes/)
})

it('names a group that Harbor cannot follow', async () => {
  const settings = { groups: { [READERS]: 'guest' } } as const
  expect(await importFile(settings)).toMatch(/! by hand: pay: add the group CN=Readers.* not use LDAP/)
  harbor.authMode = 'ldap_auth'
  await expect(importFile(settings)).rejects.toThrow(/CN=Readers.* Harbor's LDAP group/)
})

it("names DTR's administrators, and a team that follows a search filter", async () => {
  answers[`${ORGANIZATION}/teams/readers/memberSyncConfig`] = { enableSync: true, searchFilter: '(ou=a)' }
  const accounts = [
    { name: 'root1', isAdmin: true },
    { name: 'gone', isAdmin: true, isActive: false },
  ]
  answers['/enzi/v0/accounts'] = { accounts: [...accounts, { name: 'bob' }] }
  const file = await exportFile()
  expect(file).toContain('bob: guest')
  expect(file).toMatch(/- "team pay\/readers: .*LDAP search \(ou=a\)/)
  expect(file).toContain('- "root1: administrators of DTR')
})

it('reads the accounts beyond the first page, which a header announces', async () => {
  const answer = dtr.instead
  dtr.instead = (message, response) => {
    const { pathname, searchParams } = new URL(message.url ?? '', 'http://dtr')
    if (pathname !== '/enzi/v0/accounts') return answer(message, response)
    const isLast = searchParams.get('start') === 'root2'
    if (!isLast) response.setHeader('x-next-page-start', 'root2')
    json(response, 200, { accounts: [{ name: isLast ? 'root2' : 'root1', isAdmin: true }] })
    return true
  }
  expect(await exportFile()).toContain('root1, root2: administrators')
})

it('compares names without case only where Harbor asks a directory', async () => {
  harbor.users.push('Bob', 'JSmith')
  await importFile({ members: { Bob: 'guest' } })
  await importFile({ members: { bob: 'developer' } })
  harbor.authMode = 'ldap_auth'
  await importFile({ members: { jsmith: 'guest' } })
  expect(await importFile({ members: { jsmith: 'guest', bob: 'developer' } })).toMatch(/^0 changes/)
  expect(readRoles()).toEqual({ Bob: 3, bob: 2, JSmith: 3 })
})

it('converts no policy that would delete or send more tags in Harbor than in DTR', async () => {
  const rules = ['sw', 'ew'].map(operator => ({ field: 'tag', operator, values: ['rc'] }))
  const mirror = { remoteHost: 'https://other.invalid', remoteRepository: 'pay/web', rules }
  answers['/api/v0/repositories/pay/web/pruningPolicies'] = [{ rules }]
  answers['/api/v0/repositories/pay/web/pushMirroringPolicies'] = [mirror]
  const file = await exportFile()
  expect(file).toContain('pruning of tags where tag sw rc and tag ew rc')
  expect(file).toContain('it filters or renames tags')
})

it('changes nothing in Harbor without a confirmation', async () => {
  const [target, flags] = [
    { url: harbor.url, members: [], login },
    { dryRun: false, yes: false },
  ]
  await expect(importSettings(target, { pay: {} }, flags, captureIo(folder).io)).rejects.toThrow('confirm')
  expect(harbor.list('/projects')).toEqual([])
})
