import { mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { exportSettings, importSettings } from '../../../../src/workflow/migrate/settings.ts'
import { loadSettingsFile } from '../../../../src/workflow/migrate/settingsFile.ts'
import { captureIo } from '../../../e2e/cli/captureIo.ts'
import { json, TokenFront } from '../../adapters/imageCopy/tokenFront.ts'
import { findViolations } from './harborApi.ts'
import { HarborMock } from './harborMock.ts'

const member = (name: string, more = {}) => ({ member: { name, isActive: true }, isAdmin: false, ...more })
const repository = (full: string, more = {}) => {
  const [namespace, name] = full.split('/')
  return { namespace, name, namespaceType: 'organization', visibility: 'private', ...more }
}
const right = (name: string, accessLevel: string) => ({ accessLevel, repository: { namespace: 'dev', name } })
const mirror = { enabled: true, remoteHost: 'https://other.invalid', rules: [], tagTemplate: '%n' }
const hook = 'https://hooks.invalid/T0P-SECRET'

/** Answers in the shapes of DTR's API documentation and of its public clients. Every other list is empty. */
const answers: Record<string, object> = {
  '/v2/': {},
  '/api/v0/repositories': {
    repositories: [
      repository('dev/api', { immutableTags: true, scanOnPush: true, shortDescription: 'The API' }),
      repository('dev/web', { visibility: 'public', tagLimit: 10 }),
      repository('ann/tools', { namespaceType: 'user', visibility: 'public' }),
    ],
  },
  '/enzi/v0/accounts': { accounts: [{ name: 'ann' }] },
  '/enzi/v0/accounts/dev/members': { members: [member('ann', { isAdmin: true }), member('bob')] },
  '/enzi/v0/accounts/dev/teams': { teams: [{ id: '1', name: 'backend' }], nextPageStart: 'more' },
  '/enzi/v0/accounts/dev/teams more': {
    teams: [
      { id: '2', name: 'web' },
      { id: '3', name: 'ci' },
    ],
    nextPageStart: '',
  },
  '/enzi/v0/accounts/dev/teams/backend/members': {
    members: [member('bob'), { member: { name: 'gone', isActive: false } }],
  },
  '/enzi/v0/accounts/dev/teams/web/members': { members: [member('cat')] },
  '/enzi/v0/accounts/dev/teams/ci/members': { members: [member('robot')] },
  '/api/v0/repositoryNamespaces/dev/teamAccess': {
    teamAccessList: [{ accessLevel: 'read-write', team: { id: '3' } }],
  },
  '/api/v0/accounts/dev/teams/backend/repositoryAccess': {
    repositoryAccessList: [right('api', 'read-write')],
  },
  '/api/v0/accounts/dev/teams/web/repositoryAccess': { repositoryAccessList: [right('web', 'admin')] },
  '/api/v0/accounts/dev/teams/ci/repositoryAccess': { repositoryAccessList: null },
  '/api/v0/repositories/dev/web/pruningPolicies': [
    { enabled: true, rules: [{ field: 'tag', operator: 'sw', values: ['tmp-'] }] },
    { enabled: true, rules: [{ field: 'tag', operator: 'matches', values: ['^x+$'] }] },
    { enabled: false, rules: [{ field: 'tag', operator: 'eq', values: ['latest'] }] },
  ],
  '/api/v0/repositories/dev/api/promotionPolicies': [{ enabled: true, targetRepository: 'prod/api' }],
  '/api/v0/repositories/dev/api/mirroringPolicies': [
    { ...mirror, remoteRepository: 'copy/api', remoteCA: 'PEM' },
  ],
  '/api/v0/repositories/dev/web/pollMirroringPolicies': [
    { ...mirror, remoteRepository: 'up/web' },
    { ...mirror, remoteRepository: 'up/site' },
  ],
  '/api/v0/webhooks': [
    { type: 'TAG_PUSH', key: 'dev', endpoint: hook, inactive: false },
    { type: 'PROMOTION', key: 'dev/api', endpoint: hook, inactive: false },
  ],
}

const [dtr, harbor] = [new TokenFront(), new HarborMock()]
const folder = mkdtempSync(join(tmpdir(), 'runbook-settings-'))
const captured = captureIo(folder)
const login = { username: 'admin', password: 'pass word' }
const file = join(folder, 'harbor.yml')
const exportFile = () =>
  exportSettings({ url: dtr.url, members: [dtr.member], login }, { except: [] }, 'harbor.yml', captured.io)
const importFile = (dryRun = false) => {
  captured.clear()
  return importSettings(
    { url: harbor.url, members: [], login },
    loadSettingsFile('harbor.yml', folder),
    { dryRun, yes: true },
    captured.io,
  )
}

beforeAll(async () => {
  dtr.instead = (message, response) => {
    const { pathname, searchParams } = new URL(message.url ?? '', 'http://dtr')
    const answer = answers[`${pathname} ${searchParams.get('start') ?? ''}`.trim()]
    json(response, pathname.endsWith('/pushMirroringPolicies') ? 404 : 200, answer ?? [])
    return true
  }
  await Promise.all([dtr.start(), harbor.start()])
  // No image is copied here, so only /v2/ has to be answered.
  harbor.registryPort = Number(new URL(dtr.url).port)
})
afterAll(() => {
  dtr.done()
  harbor.done()
  rmSync(folder, { recursive: true })
})

it('writes a private file that widens no right, and names what has no counterpart', async () => {
  await exportFile()
  expect(statSync(file).mode & 0o777).toBe(0o600)
  expect(readFileSync(file, 'utf8')).toMatchInlineSnapshot(`
    "# DTR's settings in Harbor's terms. Review and edit them, then: runbook migrate settings import FILE --to URL --settings THIS
    # Roles: guest pulls, developer pushes, maintainer also deletes, projectAdmin also manages members.
    # A role holds for a whole project. Rights to only some of its repositories are listed under notMigrated.
    # Harbor's webhooks send another payload than DTR's: set enabled to true when the receiver understands it.

    format: runbook.harbor-settings/1
    projects:
      ann:
        public: true
        scanOnPush: false
        members:
          ann: projectAdmin # owner of ann
        repositories:
          tools: {}
        webhooks: []
        mirrors: []
      dev:
        public: false
        scanOnPush: true
        members:
          ann: projectAdmin # owner of dev
          bob: guest # team dev/backend
          robot: developer # team dev/ci
        repositories:
          api:
            description: The API
            immutable: true
          web:
            keepLatest: 10
            deleteTags: [ tmp-* ]
        webhooks:
          - url: https://hooks.invalid/T0P-SECRET
            events: [ PUSH_ARTIFACT ]
            enabled: false
        mirrors:
          - repository: api
            direction: push
            url: https://other.invalid
            remoteRepository: copy/api
            ca: PEM
          - repository: web
            direction: pull
            url: https://other.invalid
            remoteRepository: up/web
    notMigrated:
      - "dev/api: promotion to prod/api; Harbor has no promotions"
      - "dev/web: is public, but project dev also has private repositories"
      - "bob: read-write on dev/api; the role would apply to all of project dev"
      - "cat: admin on dev/web; the role would apply to all of project dev"
      - "robot: deleting tags in project dev; in Harbor that needs the role maintainer"
      - "dev/web: pruning of tags where tag matches ^x+$"
      - "dev/api: webhook PROMOTION to hooks.invalid; Harbor has no such event"
      - "dev/web: pull mirror of https://other.invalid/up/site; Harbor's replication cannot rename a repository"
    "
  `)
})

it('creates the settings in Harbor, names accounts that it lacks, and changes nothing the second time', async () => {
  harbor.users.push('ann', 'bob')
  expect(await importFile(true)).toBe(0)
  expect(captured.out.replace(harbor.member, 'HARBOR')).toMatchInlineSnapshot(`
    "+ ann: create the project, public
    + ann: add ann as projectAdmin
    + dev: create the project, private, with scan on push
    + dev: make the tags of api immutable
    + dev: add tag retention rules for repositories web, without scheduling them
    + dev: add a webhook to hooks.invalid for PUSH_ARTIFACT, disabled
    + dev: add a replication rule for repository api to other.invalid/copy/api; the rule is disabled and has no credentials
    + dev: add a replication rule for repository web from other.invalid/up/web; the rule is disabled and has no credentials
    + dev: add ann as projectAdmin
    + dev: add bob as guest
    + dev: add robot as developer
    11 changes in HARBOR
    "
  `)
  expect(harbor.seen.filter(line => !line.startsWith('GET'))).toEqual([])
  await expect(importFile()).rejects.toThrow(
    /^1 change failed\n {2}dev: add robot as developer: .*create the account in Harbor/,
  )
  harbor.users.push('robot')
  harbor.list('/repositories').push({ name: 'dev/api', description: '' })
  await importFile()
  expect(captured.out).toContain(
    '+ dev: set the description of api\n+ dev: add robot as developer\n2 changes',
  )
  await importFile()
  expect(captured.out).toMatch(/^0 changes/)
  expect(harbor.list('/projects/dev/members').map(entry => [entry['entity_name'], entry['role_id']])).toEqual(
    [
      ['admin', 1],
      ['ann', 1],
      ['bob', 3],
      ['robot', 2],
    ],
  )
  expect(harbor.list('/retentions')).toMatchObject([
    {
      trigger: { settings: { cron: '' } },
      rules: [
        { params: { latestPushedK: 10 }, tag_selectors: [{ decoration: 'excludes', pattern: 'tmp-*' }] },
        { template: 'always', tag_selectors: [{ decoration: 'excludes', pattern: '**' }] },
      ],
    },
  ])
  expect(harbor.list('/registries')).toMatchObject([{ ca_certificate: 'PEM' }])
  expect(harbor.list('/replication/policies')).toMatchObject([
    { enabled: false, dest_namespace: 'copy', filters: [{ value: 'dev/api' }] },
    { enabled: false, dest_namespace: 'dev', filters: [{ value: 'up/web' }] },
  ])
  expect(harbor.violations).toEqual([])
})

it("follows edits of the file, but does not publish somebody else's repository", async () => {
  const edited = readFileSync(file, 'utf8')
    .replace('bob: guest', 'bob: maintainer')
    .replace('enabled: false', 'enabled: true')
  writeFileSync(
    file,
    `\uFEFF${edited.replace('public: false', 'public: true').replaceAll('\n', '\r\n')}`,
    'utf16le',
  )
  harbor.list('/repositories').push({ name: 'dev/theirs', description: '' })
  await importFile()
  expect(captured.out).toContain(
    '! by hand: dev: the Harbor project should be public, but that would also affect repository dev/theirs, which is not in the settings file',
  )
  expect(captured.out).toContain(
    '! by hand: dev: change bob from guest to maintainer; that would also grant access to dev/theirs',
  )
  expect(harbor.list('/projects/dev/webhook/policies')).toMatchObject([
    { enabled: true, targets: [{ address: hook }] },
  ])
  expect(harbor.list('/projects')).toMatchObject([
    { name: 'ann' },
    { name: 'dev', metadata: { public: 'false' } },
  ])
  expect(harbor.violations).toEqual([])
})

it('names the line of each mistake in the file', () => {
  writeFileSync(
    file,
    'format: runbook.harbor-settings/1\nprojects:\n  dev:\n    webhooks:\n    publik: true\n    members: { ann: boss }\n  ../x: {}\n  a--b: {}\n',
  )
  expect(() => loadSettingsFile('harbor.yml', folder)).toThrow(
    /^harbor.yml:5: unknown key 'publik'.*\nharbor.yml:6: expected guest or .*\nharbor.yml:7: '..\/x' is not a valid name\nharbor.yml:8: 'a--b' is not a valid name$/,
  )
})

it('names a list that DTR refuses, instead of taking it for empty', async () => {
  const answer = dtr.instead
  dtr.instead = (message, response) =>
    message.url?.includes('/teams?') ? Boolean(response.writeHead(403).end()) : answer(message, response)
  await exportFile()
  expect(captured.out).toContain('not read: teams; DTR answers 403')
})

it("holds requests to Harbor's OpenAPI file", () => {
  const check = (path: string, body: object) =>
    findViolations({ method: 'POST', url: new URL(`http://harbor/api/v2.0${path}`), body })
  expect(check('/projects', { project_name: 'a', metadata: { public: 'true' } })).toEqual([])
  expect(check('/projects', { metadata: { public: true } })).toHaveLength(1)
  expect(check('/projects', { name: 'a' })).toHaveLength(1)
  expect(check('/teams', {})).toHaveLength(1)
})
