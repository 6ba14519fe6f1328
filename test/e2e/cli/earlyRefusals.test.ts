// The playbook does not exist: these refusals come before it is read.
import { expect, it } from 'vitest'
import { recover } from '../../../src/cli/commands/recover.ts'
import { repair } from '../../../src/cli/commands/repair.ts'
import { captureIo } from './captureIo.ts'

const { io } = captureIo(import.meta.dirname)
const args = {
  file: 'none.yml',
  dryRun: false,
  yes: false,
  parallel: 1,
  runsDir: 'runs',
  output: 'plain',
} as const

it.each(['without', 'giveUp', 'out', 'plan', 'approvalsFrom'])(
  'a total restore does not ignore %s',
  async flag => {
    const typed = { ...args, scenario: 'swarm-total-loss', yes: true, [flag]: 'x' }
    await expect(recover(typed, io)).rejects.toThrow('and takes no --')
  },
)

it('neither a repair nor a recipe begins without a terminal or --yes', async () => {
  await expect(repair(args, io)).rejects.toThrow('cannot ask for confirmation')
  await expect(recover({ ...args, scenario: 'worker-loss' }, io)).rejects.toThrow('needs confirmation')
})
