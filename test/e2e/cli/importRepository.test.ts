import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import type { Io } from '../../../src/adapters/terminal/io.ts'
import { importFile } from '../../../src/cli/commands/import.ts'
import { showValue } from '../../../src/plan/show.ts'
import { expandSteps } from '../../../src/procedures/customSteps/expand.ts'
import { checkPlaybook } from '../../../src/workflow/observe/load.ts'
import { writeTexts } from '../../support/importedFiles.ts'
import { createTempFolder } from '../../support/tempFolder.ts'

type Files = { readonly [path: string]: string }

const write = (path: string, content: string, more = ''): string =>
  `{ name: Write ${path.replace(/\W.*/, '')}, copy: { dest: "/${path}", content: "${content}", mode: "0600" }${more} }`

const REPOSITORY: Files = {
  'inventories/production/hosts': '[web]\np2 ansible_user=root\np1 ansible_user=root port=81\n',
  'inventories/production/group_vars/web.yml': 'zone: "{{ region | upper }}"\nregion: eu',
  'inventories/staging/hosts': '[web]\ns1 ansible_user=root\n',
  'inventories/staging/group_vars/all.yml': 'zone: test\nnote: careful',
  'roles/app/defaults/main.yml': 'port: 80\ntitle: app',
  'roles/app/templates/app.j2': '{{ zone }}:{{ port }}{% if note is defined %} {{ note }}{% endif %}',
  'roles/app/handlers/main.yml': '- { name: Reload, command: reload-app }',
  'roles/app/tasks/main.yml': `- { name: Settings, template: { src: app.j2, dest: /app, mode: "0600" }, notify: Reload }
- ${write('first', '{{ title }}', ', run_once: true')}`,
  'web.yml': '- { hosts: web, roles: [{ role: app, tags: [app] }] }',
  'site.yml': '- import_playbook: web.yml',
}

const ENCRYPTED = 'ENC[AES256_GCM,data:AA==,iv:AA==,tag:AA==,type:str]'

/** @param secrets the text of the SOPS file, with `*` for each encrypted value */
const withVault = (secrets: string): Files => ({
  'group_vars/all/vault.yml': '$ANSIBLE_VAULT;1.1;AES256\n6231\n',
  'runbook/secrets/all-vault.yml': `${secrets}\nsops:\n  mac: *\n`.replaceAll('*', ENCRYPTED),
})

function createRepository(files: Files) {
  const cwd = createTempFolder(onTestFinished)
  writeTexts(Object.entries(files), cwd)
  const output = join(cwd, 'runbook')
  return {
    cwd,
    read: (name: string) => readFileSync(join(output, name), 'utf8'),
    list: () =>
      readdirSync(output, { recursive: true, encoding: 'utf8' })
        .filter(name => name.endsWith('.yml'))
        .sort(),
    async run() {
      let text = ''
      const print = (line: string): void => void (text += line)
      const io = { out: print, err: print, coloured: {}, env: {}, cwd } as unknown as Io
      const code = await importFile({ file: '.', force: false }, io).catch((error: unknown) => String(error))
      return { code, text }
    },
    /** Returns the files that a playbook writes, and its errors. */
    async listWrites(playbook: string, environment: string) {
      const { topology, diagnostics } = await checkPlaybook(
        join(output, playbook),
        [],
        `${environment}.inventory.yml`,
      )
      if (topology === undefined) return diagnostics.map(({ message }) => message)
      return expandSteps(topology, new Map())
        .selectedEntries.flatMap(({ steps }) => steps)
        .flatMap(({ host, run }) =>
          run.flatMap(op => ('write' in op ? `${host}${op.write} ${showValue(op.content).trim()}` : [])),
        )
    },
  }
}

it('writes a file for each inventory, role and playbook, and each environment keeps its values', async () => {
  const repository = createRepository(REPOSITORY)
  const { code, text } = await repository.run()
  expect(code, text).toBe(0)
  expect(repository.list()).toEqual([
    'production.inventory.yml',
    'roles/app.steps.yml',
    'site.yml',
    'staging.inventory.yml',
    'web.yml',
  ])
  expect(await repository.listWrites('site.yml', 'production')).toEqual([
    'p1/app EU:81',
    'p2/app EU:80',
    'p2/first app',
  ])
  expect(await repository.listWrites('web.yml', 'staging')).toEqual([
    's1/app test:80 careful',
    's1/first app',
  ])
  expect(repository.read('web.yml')).toContain('onChange: ["app: Settings"]')
  expect(repository.read('web.yml')).not.toMatch(/vars|with:/)
  expect(repository.read('roles/app.steps.yml')).toContain('port: 80')
})

it('gives a role that is used twice one file, and divides one that flushes the handlers of another', async () => {
  const repository = createRepository({
    ...REPOSITORY,
    'roles/site/defaults/main.yml': 'folder: a\nindex: "{{ folder }}-index"',
    'roles/site/tasks/main.yml': `- ${write('site-{{ folder }}', '{{ index }}')}`,
    'roles/late/tasks/main.yml': `- ${write('before', 'x')}\n- meta: flush_handlers\n- ${write('after', 'x')}`,
    'web.yml': '- { hosts: web, roles: [site, { role: site, folder: b }, app, late] }',
  })
  await repository.run()
  expect(repository.list().filter(name => name.startsWith('roles/'))).toEqual(
    ['app', 'late-2', 'late', 'site'].map(name => `roles/${name}.steps.yml`),
  )
  expect((await repository.listWrites('web.yml', 'staging')).slice(0, 2)).toEqual([
    's1/site-a a-index',
    's1/site-b b-index',
  ])
})

it('ties a playbook to its inventory if the conversions differ', async () => {
  const play = `- { hosts: web, tasks: [${write('peers', "{{ ansible_play_hosts | join(',') }}")}] }`
  const repository = createRepository({ ...REPOSITORY, 'web.yml': play })
  await repository.run()
  expect(await repository.listWrites('web.staging.yml', 'staging')).toEqual(['s1/peers s1'])
  expect(await repository.listWrites('web.staging.yml', 'production')).toContainEqual(
    expect.stringContaining('converted for the inventory staging'),
  )
})

it('asks for a SOPS file in place of each vault, and reads the secrets from it', async () => {
  const repository = createRepository({
    ...REPOSITORY,
    'group_vars/all/plain.yml': 'phrase: "{{ vault_phrase }}"',
    'group_vars/all/vault.yml': '$ANSIBLE_VAULT;1.1;AES256\n6231\n',
    'web.yml': `- { hosts: web, tasks: [${write('key', '{{ phrase }} {{ keys_of.db }} {{ zone }}')}] }`,
  })
  const refused = await repository.run()
  expect(refused.text).toContain('ansible-vault view group_vars/all/vault.yml | sops encrypt')
  expect(existsSync(join(repository.cwd, 'runbook'))).toBe(false)
  writeTexts(Object.entries(withVault('vault_phrase: *\nkeys_of:\n  db: *')), repository.cwd)
  const { code, text } = await repository.run()
  expect([code, text]).toEqual([0, expect.not.stringContaining('from the environment')])
  expect(await repository.listWrites('web.yml', 'staging')).toEqual([
    expect.stringMatching(/sops:secrets\/all-vault.yml#vault_phrase.*#keys_of\.db.* test$/),
  ])
})

it('follows later edits of a variable that reads a list of a vault, and of that list', async () => {
  const task = write('key-{{ item.name }}', '{{ item.tokens | last }}', ', loop: "{{ people }}"')
  const repository = createRepository({
    ...REPOSITORY,
    ...withVault('vault_tokens:\n- *'),
    'group_vars/web.yml':
      'people: [{ name: ann, tokens: "{{ vault_tokens }}", login: "{{ vault_tokens[0] }}" }]',
    'web.yml': `- { hosts: web, tasks: [${task}] }`,
  })
  const { code, text } = await repository.run()
  expect(code, text).toBe(0)
  const inventory = repository.read('staging.inventory.yml').replace('name: ann', 'name: bob')
  const edits = { ...withVault('vault_tokens:\n- *\n- *'), 'runbook/staging.inventory.yml': inventory }
  writeTexts(Object.entries(edits), repository.cwd)
  expect(inventory + repository.read('web.yml')).not.toContain('_2')
  expect(await repository.listWrites('web.yml', 'staging')).toEqual([
    expect.stringMatching(/^s1\/key-bob .*#vault_tokens\.1/),
  ])
})

it('converts a test of whether a secret has any length', async () => {
  const repository = createRepository({
    ...REPOSITORY,
    ...withVault('vault_phrase: *'),
    'group_vars/web.yml': 'phrase: "{{ vault_phrase }}"',
    'web.yml': `- hosts: web
  tasks:
    - { fail: { msg: Missing }, when: phrase | length == 0 }
    - ${write('given', 'x', ', when: vault_phrase | length > 0')}`,
  })
  const { code, text } = await repository.run()
  expect([code, text]).toEqual([0, expect.not.stringContaining('is assumed to be set')])
  expect(await repository.listWrites('web.yml', 'staging')).toEqual(['s1/given x'])
})

it("keeps a group's value that only its present hosts override", async () => {
  const repository = createRepository({
    ...REPOSITORY,
    'inventories/staging/group_vars/web.yml': 'port: 8080',
    'inventories/staging/host_vars/s1.yml': 'port: 9090',
  })
  await repository.run()
  const another = 'hosts:\n  s2: { address: s2, roles: [web] }\n'
  const inventory = repository.read('staging.inventory.yml').replace(/^hosts:\n/m, another)
  writeTexts([['runbook/staging.inventory.yml', inventory]], repository.cwd)
  expect(await repository.listWrites('web.yml', 'staging')).toEqual(
    expect.arrayContaining(['s1/app test:9090 careful', 's2/app test:8080 careful']),
  )
})

it('names the files in its report by their paths in the repository', async () => {
  const { text } = await createRepository({
    ...REPOSITORY,
    'inventories/staging/group_vars/web.yml': 'ansible_ssh_common_args: -4',
    'roles/app/tasks/main.yml': '- { name: Queue, rabbitmq_vhost: { name: shop } }',
  }).run()
  expect(text).toMatch(/^roles\/app\/tasks\/main.yml:1: Queue/m)
  expect(text).toMatch(/^inventories\/staging\/group_vars\/web.yml:1: /m)
})

const INLINE_VAULT = '!vault "$ANSIBLE_VAULT;1.1;AES256 6231"'

it('reads the different secrets of two hosts from different environment variables', async () => {
  const repository = createRepository({
    ...REPOSITORY,
    'inventories/production/host_vars/p1.yml': `token: ${INLINE_VAULT}\ndb: { password: hunter1 }`,
    'inventories/production/host_vars/p2.yml': `token: ${INLINE_VAULT}\ndb: { password: hunter2 }`,
    'inventories/staging/host_vars/s1.yml': `token: ${INLINE_VAULT}\ndb: { password: hunter3 }`,
    'web.yml': `- { hosts: web, tasks: [${write('key', '{{ token }} {{ db.password }}')}] }`,
  })
  const { text } = await repository.run()
  const [playbook = ''] = repository.list().filter(name => /^web(\.production)?\.yml/.test(name))
  expect(await repository.listWrites(playbook, 'production')).toEqual([
    'p1/key secret://env:P1_TOKEN secret://env:P1_DB_PASSWORD',
    'p2/key secret://env:P2_TOKEN secret://env:P2_DB_PASSWORD',
  ])
  expect(text + repository.read('production.inventory.yml')).not.toContain('hunter')
})

it('keeps a list with secret members in its group, and makes no copy of it', async () => {
  const repository = createRepository({
    ...REPOSITORY,
    'group_vars/web.yml': `people: [{ name: ann, password: ${INLINE_VAULT} }]`,
    'web.yml': `- { hosts: web, tasks: [${write('key-{{ item.name }}', '{{ item.password }}', ', loop: "{{ people }}"')}] }`,
  })
  await repository.run()
  const inventory = repository.read('staging.inventory.yml').replace('name: ann', 'name: bob')
  writeTexts([['runbook/staging.inventory.yml', inventory]], repository.cwd)
  expect(await repository.listWrites('web.yml', 'staging')).toEqual([
    's1/key-bob secret://env:PEOPLE_0_PASSWORD',
  ])
})
