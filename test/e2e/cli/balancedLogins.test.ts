import { expect, it, onTestFinished } from 'vitest'
import type { Exit } from '../../../src/plan/exit.ts'
import { createRunningContainer, ensureEngineState } from '../../../src/simulated/state/docker.ts'
import { operate, type Operated } from './operated.ts'
import { interceptCommands } from './wrapSessions.ts'

const PLAYBOOK = `runbook: 1
name: site
hosts: { m1: 192.0.2.11, m2: 192.0.2.12, m3: 192.0.2.13, d1: 192.0.2.21, lb: 192.0.2.8 }
docker: { version: '19.03', install: { manager: apt, packages: [docker-ee] } }
ucp: { version: 3.2.6, managers: [m1, m2, m3], adminPassword: env:UCP_ADMIN_PASSWORD }
dtr: { version: 2.7.6, replicas: [d1], externalUrl: https://dtr.example.com }
storage: { kind: nfs, url: nfs://192.0.2.40/export/images }
loadBalancer: { kind: haproxy, hosts: [lb], ucp: ucp.example.com, dtr: dtr.example.com }
`

/** Applies the playbook, while the first runs of the installer through the balancer fail and leave their helper at work for a minute. */
async function applyWithFailures(count: number, message: string) {
  let runs = 0
  const failInstaller = interceptCommands(({ argv }, host, { onLine }): Exit | undefined => {
    const usesBalancer =
      argv.includes('reconfigure') && argv.some(word => word.startsWith('https://ucp.example.com'))
    if (!usesBalancer || ++runs > count) return undefined
    const helper = createRunningContainer(site.simulation, 'docker/dtr:2.7.6')
    ensureEngineState(site.simulation, host.name).containers['dtr-phase2'] = helper
    void site.sleep(60_000).then(() => (helper.exitCode = 1))
    onLine('err', message)
    return { code: 1, stdout: '', stderr: message }
  })
  const site: Operated = await operate('site', PLAYBOOK, failInstaller)
  onTestFinished(site.close)
  return { site, screen: await site.type('runbook apply site.yml --yes'), runs }
}

it("repeats the move of DTR's logins after a cut connection, once the installer's helper has ended", async () => {
  const { site, screen, runs } = await applyWithFailures(1, 'FATA[0021] socket hang up')
  expect([screen.code, runs], screen.text).toEqual([0, 2])
  expect((await site.type('runbook plan site.yml --detailed-exitcode')).code).toBe(0)
})

it('names the balancer if every attempt is cut', async () => {
  const { screen, runs } = await applyWithFailures(Infinity, 'FATA[0021] aborted')
  expect([screen.code, runs]).toEqual([15, 4])
  expect(screen.text).toContain('the installer lost its connection to UCP through the load balancer on lb')
})

it('neither repeats the step nor blames the balancer after another failure', async () => {
  const { screen, runs } = await applyWithFailures(Infinity, 'FATA[0021] Failed to authenticate with UCP')
  expect([screen.code, runs]).toEqual([15, 1])
  expect(screen.text).not.toContain('through the load balancer')
})
