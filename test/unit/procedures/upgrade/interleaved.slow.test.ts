import { describe, expect, it } from 'vitest'
import { simulateReplicaCrash, getSimulatedDtr } from '../../../../src/simulated/state/dtr.ts'
import { getOsState } from '../../../../src/os/bareHost.ts'
import { findControllerOnHost, getSimulatedUcp } from '../../../../src/simulated/state/ucp.ts'
import { findUpgradeBlocker } from '../../../../src/simulated/state/ucpReleases.ts'
import { forecastPlan } from '../../../../src/plan/forecast.ts'
import type { SavedPlan } from '../../../../src/plan/saved.ts'
import type { Simulation } from '../../../../src/simulator/simulation.ts'
import { all, type Change, type Edit, planOf, set } from '../../../e2e/changes/changes.ts'

const released = (engine: string, ucp: string, dtr: string, through?: readonly string[]): Edit =>
  all(
    set('docker', {
      version: engine,
      install: { manager: 'apt', packages: [`docker-ee=5:${engine}-1`] },
      ...(through && {
        upgrade: { through: through.map(version => ({ version, packages: [`docker-ee=5:${version}-1`] })) },
      }),
    }),
    set('ucp.version', ucp),
    set('dtr.version', dtr),
    set('backup', { to: { directory: 'backups' }, images: { copy: true } }),
  )

const change = (before: Edit, after: Edit, meanwhile?: Change['meanwhile']): Change => ({
  name: 'upgrade',
  of: 'msr-2.9-mke-3',
  before,
  after,
  ...(meanwhile && { meanwhile }),
})

/** Kinds of the steps that change something, with what they lead to; equal ones in a row are one. */
function turns({ plan, facts }: SavedPlan): readonly string[] {
  const forecast = forecastPlan(plan, new Map(Object.entries(facts)))
  const runs = new Set(forecast.filter(one => one.will !== 'hold').map(one => one.step))
  const found = plan.steps
    .filter(step => runs.has(step.id))
    .map(({ kind, id }) =>
      kind.startsWith('backup.') ? 'backup' : `${kind} ${id.split(':')[1] ?? ''}`.trim(),
    )
  return found.filter((one, i) => one !== found[i - 1])
}

const codes = ({ findings }: SavedPlan): readonly string[] =>
  findings.filter(({ finding }) => finding.severity === 'error').map(({ finding }) => finding.code)

const now = released('25.0.3', '3.8.5', '2.9.20')
const later = released('29.2.1', '3.9.7', '2.10.4')

describe('an upgrade of engine, UCP and registry by turns', () => {
  it('has all images first, and a backup before each part that cannot be undone', async () => {
    expect(turns(await planOf(change(now, later)))).toEqual([
      'images.pull ucp-3.8.12',
      'images.pull ucp-3.9.7',
      'images.pull dtr-2.10.4',
      'backup',
      'ucp.upgrade 3.8.12',
      'backup',
      'dtr.upgrade 2.10.4',
      'docker.upgrade',
      'backup',
      'ucp.upgrade 3.9.7',
    ])
  })

  it('passes engines that the playbook names, over all lines of the products', async () => {
    const far = change(
      released('18.09.9', '3.1.15', '2.6.15'),
      released('29.2.1', '3.9.7', '2.10.4', ['23.0.15', '20.10.24']),
    )
    expect(turns(await planOf(far)).filter(one => !/^(backup|images)/.test(one))).toMatchInlineSnapshot(`
      [
        "docker.upgrade 23.0.15",
        "ucp.upgrade 3.2.8",
        "dtr.upgrade 2.7.8",
        "ucp.upgrade 3.3.2",
        "dtr.upgrade 2.8.2",
        "ucp.upgrade 3.4.7",
        "dtr.upgrade 2.9.30",
        "ucp.upgrade 3.5.12",
        "ucp.upgrade 3.6.8",
        "ucp.upgrade 3.7.15",
        "ucp.upgrade 3.8.12",
        "dtr.upgrade 2.10.4",
        "docker.upgrade",
        "ucp.upgrade 3.9.7",
      ]
    `)
  })

  it('is refused with the rule where no engine goes with both sides', async () => {
    const saved = await planOf(change(released('20.10.24', '3.7.15', '2.9.30'), later))
    expect(codes(saved)).toContain('RB0815')
    expect(saved.findings.find(({ finding }) => finding.code === 'RB0815')?.finding.message).toContain(
      'UCP 3.8 requires Docker Engine 23.0.1 or later',
    )
  })

  it('waits until every member is well', async () => {
    const stopped = (simulation: Simulation): void => {
      simulateReplicaCrash(simulation, Object.keys(getSimulatedDtr(simulation)?.members ?? {})[0] ?? '')
    }
    const saved = await planOf(change(now, later, stopped))
    expect(codes(saved)).toContain('RB0814')
  })
})

describe('the simulated cluster', () => {
  it('refuses the upgrades that the vendor refuses', () => {
    expect(findUpgradeBlocker('3.8.10', '3.9.7', '25.0.14')).toContain('3.8.11 or later')
    expect(findUpgradeBlocker('3.8.11', '3.9.7', '25.0.3')).toContain('25.0.12 or later')
    expect(findUpgradeBlocker('3.7.15', '3.8.12', '20.10.24')).toContain('23.0.1 or later')
    expect(findUpgradeBlocker('3.8.12', '3.9.7', '25.0.12')).toBeUndefined()
  })

  it('loses a UCP whose engine is too new for it', async () => {
    const healthy = (simulation: Simulation): boolean | undefined =>
      findControllerOnHost(simulation, 'mke1')?.healthy
    const seen: (boolean | undefined)[] = []
    const engine = (version: string) => (simulation: Simulation) => {
      seen.push(healthy(simulation))
      getOsState(simulation, 'mke1').packages['docker-ee'] = `5:${version}-1`
      seen.push(healthy(simulation))
      const ucp = getSimulatedUcp(simulation)
      if (ucp) ucp.version = '3.8.12'
      seen.push(healthy(simulation))
    }
    await planOf(change(now, now, engine('29.2.1')))
    expect(seen).toEqual([true, false, true])
  })
})
