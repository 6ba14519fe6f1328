// Each step fails once in the repair of a lost quorum, at its main command. With EVERY_COMMAND=1, each of its commands fails, before
// and after its effect.
import { expect, it } from 'vitest'
import { powerOff } from '../../../src/simulated/faults/damage.ts'
import { expectNoDeletingAdvice, failInOneRun, type SentCommand } from './failedRepair.ts'
import { type Operated, operateInstalled } from './operated.ts'

const isThorough = process.env['EVERY_COMMAND'] === '1'

interface Loss {
  readonly off?: readonly string[]
  readonly wiped?: readonly string[]
}

async function describeHealth(site: Operated): Promise<unknown> {
  const { stdout } = await site.type('runbook status dtr-ha.yml --json')
  const { verdict, health, data } = JSON.parse(stdout) as Record<string, unknown>
  return { verdict, health, data }
}

/** Types `repair`, and once more if it fails. Returns the cluster's health afterwards. */
async function repairLoss({ off = [], wiped = [] }: Loss, fault: ReturnType<typeof failInOneRun>) {
  const site = await operateInstalled('dtr-ha', '', fault.inject)
  const command = `runbook repair dtr-ha.yml --yes${off.length > 0 ? ` --give-up ${off.join()}` : ''}`
  try {
    for (const host of off) powerOff(site.simulation, host)
    site.reinstall(wiped)
    const screens = [await site.type(command, null)]
    if (screens[0]?.code !== 0)
      screens.push(await site.type('runbook status dtr-ha.yml'), await site.type(command, null))
    screens.forEach(expectNoDeletingAdvice)
    expect(screens.at(-1)?.code, screens.at(-1)?.text).toBe(0)
    return await describeHealth(site)
  } finally {
    await site.close()
  }
}

it.each<[string, Loss, string]>([
  ['two managers are off', { off: ['m2', 'm3'] }, 'ucp.authStore'],
  ['two managers are wiped', { wiped: ['m2', 'm3'] }, 'ucp.rejoin'],
  ['two replicas are off', { off: ['d2', 'd3'] }, 'dtr.repair'],
  ['two replicas are wiped', { wiped: ['d2', 'd3'] }, 'dtr.join'],
  ['both majorities are off', { off: ['m1', 'm2', 'd1', 'd2'] }, 'dtr.repair'],
])(
  '%s: the same command finishes what a failure has stopped',
  { timeout: 900_000 },
  async (_, loss, kind) => {
    const commands: SentCommand[] = []
    const note = (command: SentCommand): boolean => {
      commands.push(command)
      return false
    }
    const health = await repairLoss(loss, failInOneRun(note))
    const isMainCommand = ({ step, timeoutMs }: SentCommand): boolean =>
      !commands.some(other => other.step === step && other.timeoutMs > timeoutMs)
    const places = new Set(commands.filter(one => isThorough || isMainCommand(one)).map(({ place }) => place))
    expect([...places].join()).toContain(kind)
    for (const place of places)
      for (const hasEffect of isThorough ? [false, true] : [false]) {
        const fault = failInOneRun(command => command.place === place, hasEffect)
        const outcome = await repairLoss(loss, fault).catch(String)
        expect.soft([fault.hasFailed(), outcome], `${place}, effect: ${hasEffect}`).toEqual([true, health])
      }
  },
)
