// The scripts of a backup and of a trial, on real servers of several versions, without a swarm. It runs in namespaces of its own.
import { existsSync } from 'node:fs'
import { networkInterfaces } from 'node:os'
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { SERVERS } from '../../src/products/volumes/databases.ts'
import { chooseContents } from './databaseServers/contents.ts'
import { OWN_ADDRESS, ServerNode, SERVERS_FOLDER } from './databaseServers/node.ts'
import { REAL_SERVERS } from './databaseServers/servers.ts'

const isIsolated = networkInterfaces()['lo']?.some(({ address }) => address === OWN_ADDRESS) === true
const canRun = isIsolated && existsSync(SERVERS_FOLDER)
if (!canRun) console.warn('skipped: these tests need `npm run suite lab/database-servers`')

const BUSY_TRIALS = Number(process.env['TRIALS'] ?? 20)
const WHOLE = /^passed: \d+ \w+$/

describe.skipIf(!canRun).each(REAL_SERVERS)('$name', server => {
  const contents = chooseContents(server)
  const isRedis = server.database === 'redis' || server.database === 'valkey'
  let node: ServerNode
  let firstPassword: string

  beforeAll(async () => {
    node = new ServerNode(server)
    firstPassword = node.password
    await node.startLive()
    if (isRedis) await node.ask(`acl setuser default ${JSON.stringify(`>${node.password}`)}`, '')
    if (contents.fill.includes('pg_cron')) {
      await node.ask("alter system set shared_preload_libraries = 'pg_cron'")
      await node.startLive()
    }
    await node.ask(contents.fill)
    await node.startLive()
  })
  afterAll(() => node.remove())

  test('comes back whole, and takes only the password that the service has by then', async () => {
    const original = await node.ask(contents.read)
    expect(await node.backUp('whole')).not.toContain('warning[')
    node.password = String.raw`second 'pass\word"`
    const { verdict, messages } = await node.tryDump('whole')
    expect(verdict, messages).toMatch(WHOLE)
    expect(await node.ask(contents.read)).toBe(original)
    await expect(
      node.ask(isRedis ? 'dbsize' : contents.read, firstPassword).then(refuseRedisError),
    ).rejects.toThrow(/denied|[Aa]uthentication/)
  })

  test('raises no false alarm under a client that inserts and deletes', async () => {
    node.password = firstPassword
    await node.startLive()
    const state = { isOver: false }
    const client = (async () => {
      for (let round = 0; !state.isOver; round += 1) await node.ask(contents.churn(round))
    })()
    const names = Array.from({ length: BUSY_TRIALS }, (_, i) => `busy-${i}`)
    for (const name of names) expect(await node.backUp(name)).not.toContain('warning[')
    state.isOver = true
    await client
    for (const name of names) {
      const { verdict, messages } = await node.tryDump(name)
      expect(verdict, messages).toMatch(WHOLE)
    }
  })

  test.runIf(server.database === 'mariadb' || server.database === 'mysql')(
    'loads without a password for root, and names the other databases',
    async () => {
      node.password = firstPassword
      node.variables = { MYSQL_ROOT_PASSWORD: '' }
      await node.startLive()
      if (server.database === 'mysql') {
        expect(await node.backUp('of-app')).toContain('a way to load triggers')
        await node.ask('set persist log_bin_trust_function_creators = 1')
      }
      const warnings = await node.backUp('of-app')
      const { verdict, messages } = await node.tryDump('of-app').finally(() => (node.variables = {}))
      expect(warnings).toMatch(/RB1465.*database odd.*dumped as app/)
      // From MariaDB 11.3 on, all rights to a database include reading its routines.
      if (server.name !== 'MariaDB 11') expect(warnings).toMatch(/procedure shop.tidy.*only root can read/)
      expect(verdict, messages).toMatch(/^passed: .*not whole: database odd.* is not in the dump/)
    },
  )

  test('names what does not come back', async () => {
    node.password = firstPassword
    await node.startLive()
    await node.ask(contents.spoil)
    const warnings = await node.backUp('spoiled')
    for (const name of contents.namedByBackup) expect(warnings).toContain(name)
    const { verdict, messages } = await node.tryDump('spoiled')
    expect(verdict, messages).toMatch(/^passed: \d+ \w+, but not whole: /)
    for (const name of contents.namedByTrial) expect(messages).toContain(name)
  })
})

/** Redis's client ends with 0 after an error if it reads its commands from standard input. */
function refuseRedisError(answer: string): void {
  if (answer.includes('NOAUTH')) throw new Error(answer)
}

// PostgreSQL's statement asks for the password, and is tried in application.lab.test.ts.
const WITH_STATEMENTS = REAL_SERVERS.filter(({ database }) =>
  ['mariadb', 'mysql', 'mongodb'].includes(database),
)

test.skipIf(!canRun).each(WITH_STATEMENTS)(
  '$name takes new passwords by the advised statements',
  async server => {
    const node = new ServerNode(server)
    onTestFinished(() => node.remove())
    node.password = 'OLD'
    await node.startLive()
    const isMongo = server.database === 'mongodb'
    for (const { client, statement } of SERVERS[server.database].accounts.toReversed()) {
      const user = isMongo || statement.includes('root') ? 'root' : 'app'
      const enter = (password: string, text: string) => {
        const login = isMongo ? `${client} -p ${password} --eval "$(cat)"` : client + password
        return node.runInside(login.replace('USER', user), text)
      }
      const typed = statement.replace('USER', user).replace('passwordPrompt()', "'NEW'")
      const nothing = isMongo ? '1' : 'do 1'
      const ends = [await enter('OLD', typed), await enter('NEW', nothing), await enter('OLD', nothing)]
      expect(
        ends.map(({ code }) => code),
        JSON.stringify(ends),
      ).toEqual([0, 0, 1])
    }
    await node.ask(isMongo ? '1' : 'do 1', 'NEW')
  },
)

/** Statements that change a password by hand. PostgreSQL's image trusts its socket. */
const CHANGE_PASSWORD = {
  postgresql: `\\! sed -i '1i local all all trust' pg_hba.conf\nselect pg_reload_conf(); alter role shop password 'by hand'`,
  mariadb: "alter user app identified by 'by hand', root identified by 'by hand'",
  mysql: "alter user app identified by 'by hand', root identified by 'by hand'",
  redis: 'acl setuser default >by-hand',
  valkey: 'acl setuser default >by-hand',
  mongodb: "db.changeUserPassword('root', 'by hand')",
}

test.skipIf(!canRun).each(REAL_SERVERS)(
  "$name is reported if it refuses the service's password",
  async server => {
    const node = new ServerNode(server)
    onTestFinished(() => node.remove())
    await node.startLive()
    await node.ask(CHANGE_PASSWORD[server.database])
    const doesDumpNeedPassword = ['redis', 'valkey', 'mongodb'].includes(server.database)
    if (doesDumpNeedPassword) {
      await expect(node.backUp('refused')).rejects.toThrow(/WRONGPASS|Authentication failed/)
      return
    }
    const warning =
      server.database === 'postgresql' ? /RB1468.*POSTGRES_PASSWORD/ : /RB1468.*ROOT_PASSWORD.*MYSQL_PASSWORD/
    expect(await node.backUp('refused')).toMatch(warning)
    const { verdict, messages } = await node.tryDump('refused')
    expect(verdict, messages).toMatch(/^passed: \d+ rows, but it refuses /)
    expect(messages).toMatch(warning)
  },
)
