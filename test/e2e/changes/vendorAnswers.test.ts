import { expect, it, onTestFinished } from 'vitest'
import { changeAnswers } from '../../support/changedAnswers.ts'
import { installForTest, operate, type Operated } from '../cli/operated.ts'
import { cases, type Ending } from './vendorAnswers.ts'

const BACKUP =
  'backup: { to: { directory: backups }, encrypt: { identity: file:backup.agekey }, images: { copy: true } }\n'
const SAMPLE = 'replica_timestamp is seldom renewed'

/** Types a command, and then the waiver that it offers. */
async function finish(site: Operated, command: string): Promise<Ending> {
  const { code, text } = await site.type(`runbook ${command} dtr-ha.yml --yes`, null)
  if (code === 0) return 'done'
  const [waive] = /runbook resume \S+ --waive \S+/.exec(text) ?? []
  if (!waive) return 'stops'
  const resumed = await site.type(`${waive} --reason tried`, null)
  expect(resumed.code, resumed.text.slice(-1500)).toBe(0)
  return 'waived'
}

it.for(cases.filter(([name]) => process.env['ALL_CHANGES'] || name === SAMPLE))(
  '%s',
  { timeout: 120_000 },
  async ([, change, expected, whyStoppingIsRight]) => {
    const hosts = changeAnswers(change)
    const bare = await operate('dtr-ha', BACKUP, hosts.spoil)
    onTestFinished(bare.close)
    const install = () => installForTest('dtr-ha', BACKUP, hosts.spoil)
    const endings = [
      await finish(bare, 'apply'),
      await finish(await install(), 'backup create'),
      await finish(await install(), 'apply'),
    ]
    expect(hosts.count).toBeGreaterThan(0)
    expect(endings.join(' ')).toBe(expected)
    expect(whyStoppingIsRight !== undefined).toBe(endings.includes('stops'))
  },
)
