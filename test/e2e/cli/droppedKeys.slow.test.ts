import { appendFileSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { describe, expect, it } from 'vitest'
import { exits } from '../../../src/adapters/terminal/exit.ts'
import { apply } from '../../../src/cli/commands/apply.ts'
import { whyMissing } from '../../support/programs.ts'
import { captureIo } from './captureIo.ts'
import { noHostOnLoopback, useHostOnLoopback } from './hostOnLoopback.ts'

const RUNNING = { output: 'plain', parallel: 1, runsDir: 'runs', yes: true, dryRun: false } as const
const key = (name: string): string => `ssh-ed25519 AAAAC3NzaC1lZDI1NTE5${name} ${name}`

describe.skipIf((noHostOnLoopback ?? whyMissing('sudo')) !== undefined)(
  'what a playbook drops from a user',
  { timeout: 120_000 },
  () => {
    const { folder, at, writePlaybook, readLoginKey } = useHostOnLoopback()
    async function run(file: string, flags: object = {}, expected = 0): Promise<string> {
      const captured = captureIo(folder)
      const code = await apply({ ...RUNNING, file, ...flags }, captured.io).catch(String)
      const text = (captured.out + captured.err).replaceAll(/\s+/g, ' ')
      expect(code, text).toBe(expected)
      return text
    }
    const readKeys = (name: string) =>
      readFileSync(at(`home/${name}/.ssh/authorized_keys`), 'utf8')
        .split('\n')
        .filter(Boolean)
    const readGroups = (name: string) =>
      [...readFileSync(at('etc/group'), 'utf8').matchAll(new RegExp(`^(\\w+):.*[:,]${name}(,|$)`, 'gm'))]
        .map(([, group]) => group)
        .sort()
    const ann = (groups: string[], keys: string[]) => ({
      user: { name: 'ann', groups, authorizedKeys: keys.map(key) },
    })

    it('is removed, unless it was there before or another playbook wants it', async () => {
      await run(writePlaybook([ann(['audio', 'video'], ['laptop', 'shared'])]))
      appendFileSync(at('home/ann/.ssh/authorized_keys'), `${key('byHand')}\n`)
      writeFileSync(at('etc/group'), readFileSync(at('etc/group'), 'utf8').replace(/^games:.*:$/m, '$&ann'))
      await run(writePlaybook([ann(['audio', 'video', 'games'], ['laptop', 'shared', 'byHand', 'phone'])]))
      await run(writePlaybook([ann(['video'], ['shared'])], 'other'))

      const file = writePlaybook([ann([], ['phone'])])
      const planned = await run(file, { dryRun: true })
      expect(planned).toMatch(/removes the SSH key …\w+ \(laptop\)/)
      expect(planned).toContain('removes the group audio')
      await run(file, { only: 'Step 1' })
      expect(readKeys('ann')).toHaveLength(4)
      await run(file)
      expect(readKeys('ann')).toEqual(['shared', 'byHand', 'phone'].map(key))
      expect(readGroups('ann')).toEqual(['games', 'video'])
      expect(await run(file, { dryRun: true })).not.toContain('Remove entries that')

      await run(writePlaybook([{ group: { name: 'audio' } }], 'other'))
      expect(readKeys('ann')).toEqual(['byHand', 'phone'].map(key))
      expect(readGroups('ann')).toEqual(['games'])
    })

    it('stays if this login needs it', async () => {
      const deploy = {
        name: 'deploy',
        groups: ['audio', 'staff'],
        authorizedKeys: [readLoginKey(), key('former')],
      }
      await run(writePlaybook([{ user: deploy }], 'login'))
      mkdirSync(at('etc/sudoers.d'), { recursive: true })
      writeFileSync(at('etc/sudoers.d/staff'), '%staff ALL=(ALL) NOPASSWD: ALL\n', { mode: 0o440 })
      writeFileSync(at('etc/shadow'), readFileSync(at('etc/shadow'), 'utf8').replace('deploy:!', 'deploy:*'))

      const dropped = [{ user: { name: 'deploy' } }]
      const asDeploy = writePlaybook(dropped, 'login', { user: 'deploy', sudo: 'nopasswd' })
      expect(await run(asDeploy, {}, exits.atRisk)).toContain('risk[RB1601]')
      appendFileSync(at(asDeploy), 'accept: [{ code: RB1601, reason: the key is replaced next }]\n')
      await run(asDeploy)
      expect([readKeys('deploy'), readGroups('deploy')]).toEqual([[readLoginKey()], ['staff']])
      await run(writePlaybook(dropped, 'login'))
      expect([readKeys('deploy'), readGroups('deploy')]).toEqual([[], []])
    })
  },
)
