import { cpSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { apply } from '../../../src/cli/commands/apply.ts'
import { resume } from '../../../src/cli/commands/resume.ts'
import type { Connect } from '../../../src/hosts/session.ts'
import { formatWorkflowCommand } from '../../../src/views/workflowCommand.ts'
import { loadValidPlaybook } from '../../../src/workflow/observe/load.ts'
import { serveSimulatedClusterOverSsh } from '../../support/simulatedCluster.ts'
import { findPackageRoot } from '../../../src/adapters/terminal/package.ts'
import { captureIo } from './captureIo.ts'
import { createTempFolder } from '../../support/tempFolder.ts'

const FULL_DISK = 'FATA[0007] write /var/lib/docker/tmp/x: no space left on device'

function failFirstJoin(connect: Connect): Connect {
  let hasFailed = false
  return async host => {
    const session = await connect(host)
    return {
      ...session,
      exec(line, options) {
        if (hasFailed || !/\bdtr:\S+ join\b/.test(line.argv.join(' '))) return session.exec(line, options)
        hasFailed = true
        options.onLine('err', FULL_DISK)
        return Promise.resolve({ code: 1, stdout: '', stderr: `${FULL_DISK}\n` })
      },
    }
  }
}

it('logs 47 steps, one of them failing, in 40 lines that end with the reason', async () => {
  const folder = createTempFolder(onTestFinished)
  cpSync(join(findPackageRoot(), 'playbooks'), folder, { recursive: true })
  let log = ''
  const write = (text: string): void => void (log += text)
  const { io: base } = captureIo(folder, {
    out: write,
    err: write,
    annotate: command => write(formatWorkflowCommand(command)),
    env: { UCP_ADMIN_PASSWORD: 'Pa55-phrase', GITHUB_ACTIONS: 'true' },
  })
  const { topology } = await loadValidPlaybook('dtr-ha.yml', base)
  const cluster = await serveSimulatedClusterOverSsh(topology, base, {
    speedFactor: 2000,
    spoil: failFirstJoin,
  })
  onTestFinished(cluster.close)
  const running = { output: 'auto', parallel: 10, runsDir: 'runs' } as const
  const args = { ...running, file: 'dtr-ha.yml', dryRun: false, yes: true }

  log = ''
  expect(await apply(args, cluster.io)).toBe(15)
  // Heartbeats and hints about slow steps depend on how fast the simulated clock runs against this machine.
  const lines = log
    .replaceAll(/^\S+ has run for .*\n +runbook abort .*\n/gm, '')
    .trimEnd()
    .split('\n')
    .filter(line => !line.includes('still running'))
  expect(lines.length, log).toBeLessThanOrEqual(40)
  expect(log).toMatch(/ 1-8 +Install Docker Engine 19.03 \[d1 to d3, m1 to m3, w1, w2\]/)
  expect(log).toMatch(/^::error title=Add a DTR replica on d2::exit code 1 on d2%0AFATA/m)
  expect(lines.slice(-5).join('\n')).toMatch(
    /no space left on device\n +usually means: [^]*\nnext: runbook resume /,
  )
  const fullLog = readFileSync(join(folder, /full log: (\S+)/.exec(log)?.[1] ?? ''), 'utf8')
  expect(fullLog).toMatch(/Configure haproxy[^]*\$ .* docker\/ucp:3.2.6 install[^]*\| FATA/)
  expect(fullLog).not.toContain('Pa55-phrase')

  log = ''
  expect(await resume({ ...running, verbose: true }, cluster.io)).toBe(0)
  expect(log).toMatch(/\$ .* docker\/dtr:2.7.6 join/)

  log = ''
  expect(await apply(args, cluster.io)).toBe(0)
  expect(log.trimEnd().split('\n').length).toBeLessThanOrEqual(12)
})
