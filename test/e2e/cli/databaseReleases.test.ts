import { afterEach, beforeEach, expect, it } from 'vitest'
import { editFile, operateInstalled, type Operated, succeed } from './operated.ts'

const FILE = 'shop/production.yml'

let site: Operated
const plan = async () => (await site.type(`runbook plan ${FILE}`)).text
const apply = () => site.type(`runbook apply ${FILE} --yes`)

const backUp = () => succeed(site, `runbook backup create ${FILE} --yes`)
const setImage = (image: string): void => editFile(site, 'shop/compose.yml', /(?<=db:\n +image: ).*/, image)
const rotateSecret = (): void =>
  editFile(site, 'shop/production.yml', 'env:SHOP_DB_PASSWORD', 'env:CI_PASSWORD')

beforeEach(async () => {
  site = await operateInstalled('shop/production', '')
})
afterEach(() => site.close())

it('warns of another major version, and of a tag that does not tell', async () => {
  for (const [image, warning] of [
    ['postgres:17.4-alpine', /^(?!.*RB1470)/],
    ['example.com:5000/timescaledb:2.19.1-pg17', /^(?!.*RB1470)/],
    [
      'postgres:18',
      /does not undo: the data that another.*RB1470.*from major version 17 to 18.*restore \S+ --volume orders` loads/,
    ],
    ['postgis/postgis:16-3.4', /RB1470.*17 to 16.*keep the newer version/],
    ['postgres', /RB1470.*the tags do not show/],
  ] as const) {
    setImage(image)
    expect(await plan(), image).toMatch(warning)
  }
})

it('takes another major version for irreversible, and needs a recent backup for it', async () => {
  setImage('postgres:18')
  const { code, text } = await apply()
  expect([code, text]).toEqual([12, expect.stringMatching(/RB0869.*backup create/)])
  await backUp()
  expect(await plan()).toMatch(/Deploy stack shop: db \[[^\]]*irreversible/)
  expect((await apply()).code).toBe(0)
  await succeed(site, `runbook rollback --stack shop -f ${FILE} --dry-run`)
})

it.each(['shop_db', 'convert', 'm1'])('sees the backup when the plan is limited by --only %s', async only => {
  setImage('postgres:18')
  const step =
    '{ name: convert, hosts: [m1], risk: irreversible, command: { shell: convert, creates: /done } }'
  if (only !== 'shop_db') editFile(site, FILE, /$/, `steps: [${step}]\n`)
  const planOnly = () => site.type(`runbook plan ${FILE} --only ${only}`)
  expect((await planOnly()).text).toMatch(/RB0869.*have no record of a backup/)
  await backUp()
  const { code, text } = await planOnly()
  expect([code, text]).toEqual([0, expect.stringMatching(/RB0869.*is complete and verified/)])
})

it('warns neither of a new volume, nor of the way back from a version that never started', async () => {
  site.simulation.shared['images'] = { 'postgres:18': 'crashing' }
  await backUp()
  setImage('postgres:18')
  expect((await apply()).code).toBe(15)
  setImage('postgres:17')
  expect(await plan()).toMatch(/^(?!.*RB1470).*postgres:18 → postgres:17/)
  setImage('postgres:19')
  editFile(site, 'shop/compose.yml', /orders:\n/, 'orders: { name: other }\n')
  expect(await plan()).not.toContain('RB1470')
})

it('compares a database that is down with the last release that ran', async () => {
  site.simulation.shared['images'] = { 'postgres:19': 'crashing' }
  await backUp()
  setImage('postgres:18')
  expect((await apply()).code).toBe(0)
  setImage('postgres:19')
  expect((await apply()).code).toBe(15)
  setImage('postgres:17')
  expect(await plan()).toMatch(/RB1470.*from major version 18 to 17/)
})

it('refuses a new password in a secret or a variable until that is accepted, and warns on the way back', async () => {
  editFile(site, 'shop/compose.yml', 'PGUSER: shop', 'PGUSER: other')
  expect(await plan()).not.toContain('RB1471')
  rotateSecret()
  const refused = await apply()
  expect(refused.code).toBe(12)
  await succeed(site, `runbook repair ${FILE} --yes`)
  editFile(site, FILE, /$/, 'accept: [{ code: RB1471, reason: the server has it }]\n')
  expect((await apply()).code).toBe(0)
  expect(refused.text).toMatch(
    /does not undo: a password.*RB1471.*POSTGRES_PASSWORD_FILE.*exec shop_db -f \S+ -- psql -U shop .*ALTER ROLE/,
  )
  expect(await plan()).not.toContain('RB1471')
  expect((await site.type(`runbook rollback --stack shop -f ${FILE} --dry-run`)).text).toContain('RB1471')
  editFile(site, 'shop/compose.yml', /POSTGRES_PASSWORD_FILE.*/, 'POSTGRES_PASSWORD: first')
  await apply()
  editFile(site, 'shop/compose.yml', 'PASSWORD: first', 'PASSWORD: second')
  expect(await plan()).toMatch(/RB1471.*a new POSTGRES_PASSWORD,/)
})
