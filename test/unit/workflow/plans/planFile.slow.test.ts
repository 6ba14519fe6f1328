import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { stringify } from 'yaml'
import { loadValidPlaybook } from '../../../../src/workflow/observe/load.ts'
import { serveSimulatedClusterOverSsh } from '../../../support/simulatedCluster.ts'
import { savePlanOrSnapshot } from '../../../../src/workflow/plans/planFile.ts'
import { apply } from '../../../../src/cli/commands/apply.ts'
import { inspect } from '../../../../src/cli/commands/inspect.ts'
import { plan } from '../../../../src/cli/commands/plan.ts'
import { captureIo } from '../../../e2e/cli/captureIo.ts'
import { standing } from '../../../e2e/cli/standing.ts'

it('a plan does not show the secret that stands in a file by now, also where a group may read it', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'runbook-review-'))
  const env: Record<string, string> = { KEY: 'first-hunter2' }
  const person = captureIo(folder, { env })
  const content = 'registry ${{ secret("env:KEY") }}\n'
  writeFileSync(
    join(folder, 'site.yml'),
    stringify({
      runbook: 1,
      name: 'site',
      hosts: { h1: { address: '198.51.100.11' } },
      steps: [{ name: 'Key', hosts: ['h1'], file: { path: '/etc/app.conf', mode: '0640', content } }],
    }),
  )
  const { io, close, simulation } = await serveSimulatedClusterOverSsh(
    (await loadValidPlaybook('site.yml', person.io)).topology,
    person.io,
    {
      speedFactor: 2000,
    },
  )
  try {
    const args = { file: 'site.yml', output: 'plain', parallel: 1, runsDir: 'runs' } as const
    expect(await apply({ ...args, dryRun: false, yes: true }, io)).toBe(0)
    expect(JSON.stringify(simulation.hosts)).toContain('first-hunter2')
    person.clear()
    env['KEY'] = 'second-hunter3'
    const asked = { file: 'site.yml', format: 'text', offline: false, detailedExitcode: false } as const
    expect(await plan({ ...asked, out: 'plan.json' }, io)).toBe(0)
    expect(person.out).toContain('/etc/app.conf')
    expect(`${person.out}${readFileSync(join(folder, 'plan.json'), 'utf8')}`).not.toContain('hunter')
  } finally {
    await close()
    rmSync(folder, { recursive: true })
  }
})

/** Plans the second playbook's step where the first one's was applied, in every form that shows files. The text is for a terminal. */
async function changed(before: object, after: object): Promise<Record<'text' | 'md' | 'html', string>> {
  const folder = mkdtempSync(join(tmpdir(), 'runbook-review-'))
  const person = captureIo(folder)
  const hosts = { h1: { address: '198.51.100.11' } }
  for (const [name, file] of Object.entries({ before, after }))
    writeFileSync(
      join(folder, `${name}.yml`),
      stringify({ runbook: 1, name: 'site', hosts, steps: [{ name: 'Settings', hosts: ['h1'], file }] }),
    )
  const { topology } = await loadValidPlaybook('before.yml', person.io)
  const { io, close } = await serveSimulatedClusterOverSsh(topology, person.io, { speedFactor: 2000 })
  try {
    const args = { output: 'plain', parallel: 1, runsDir: 'runs', dryRun: false, yes: true } as const
    expect(await apply({ ...args, file: 'before.yml' }, io)).toBe(0)
    const shown = { text: '', md: '', html: '' }
    for (const format of ['text', 'md', 'html'] as const) {
      person.clear()
      await plan(
        { file: 'after.yml', format, offline: false, detailedExitcode: false },
        { ...io, isScreen: true },
      )
      shown[format] = person.out
    }
    return shown
  } finally {
    await close()
    rmSync(folder, { recursive: true })
  }
}

it('shows what becomes of rights, though a password is spoken of', async () => {
  const path = '/etc/sudoers.d/ops'
  const plans = await changed(
    { path, content: '%ops ALL=(ALL) NOPASSWD: /usr/bin/docker\n' },
    { path, content: '%ops ALL=(ALL) NOPASSWD: ALL\n' },
  )
  expect(plans.text).toContain('-%ops ALL=(ALL) NOPASSWD: /usr/bin/docker')
  for (const shown of [plans.md, plans.html]) expect(shown).not.toContain('/usr/bin/docker')
  for (const shown of Object.values(plans)) expect(shown).toContain('+%ops ALL=(ALL) NOPASSWD: ALL')
})

it('says that a value differs which it does not show', async () => {
  const path = '/etc/app.conf'
  const plans = await changed(
    { path, content: 'user = me\npassword = hunter2\n' },
    { path, content: 'user = me\npassword = hunter3\n' },
  )
  expect(plans.text).toContain('1 hidden value differs')
  expect(plans.text).toContain('-password = (hidden, differs)')
  for (const shown of [plans.md, plans.html]) expect(shown).toContain('-(hidden line)')
  for (const shown of Object.values(plans)) expect(shown).not.toContain('hunter')
})

it.each(['0600', '0640'])('shows nothing of a file with mode %s that is not in the playbook', async mode => {
  const path = '/etc/app.conf'
  const plans = await changed(
    { path, mode, content: 'workers 4\nlisten 80\n' },
    { path, mode, content: 'workers 8\nlisten 80\n' },
  )
  for (const shown of Object.values(plans)) {
    expect(shown).toContain('/etc/app.conf: +1 -1')
    expect(shown).toContain('1 old line not shown')
    expect(shown).toMatch(/\+workers 8(<.ins>)?\n/)
    expect(shown).not.toContain('workers 4')
  }
})

it('a plan that cannot even be looked for where it shall lie is no fault of ours', () => {
  // As in a folder that one may not enter, which keeps no root out.
  expect(() => {
    savePlanOrSnapshot('x'.repeat(300), '{}', captureIo(tmpdir()).io)
  }).toThrow(/cannot be written: ENAMETOOLONG/)
})

it('shows what goes of a configuration that takes its place only once it was tested, and no password of others', async () => {
  const cluster = await standing('dtr-ha')
  try {
    const file = cluster.simulation.hosts['lb1']?.files['/etc/haproxy/haproxy.cfg']
    if (file === undefined) throw new Error('the balancer has no configuration')
    file.content += 'frontend shop\n    bind *:8080\n    stats auth admin:hunter2\n'
    const args = { file: 'dtr-ha.yml', format: 'text', offline: false, detailedExitcode: false } as const
    const planned = async () => {
      const { out } = await cluster.run(io => plan({ ...args, out: 'plan.json' }, { ...io, isScreen: true }))
      return { out, saved: readFileSync(join(cluster.folder, 'plan.json'), 'utf8') }
    }
    const open = await planned()
    expect(open.out).toMatch(/\/etc\/haproxy\/haproxy\.cfg: \+0 -3\n[^]*-frontend shop/)
    expect(open.out + open.saved).not.toContain('hunter2')
    expect(open.saved).not.toContain('frontend shop')
    file.mode = '0600'
    expect((await planned()).out).not.toContain('frontend shop')
  } finally {
    await cluster.close()
  }
})

it('a plan from a snapshot is the one that the hosts themselves give while nothing has moved', async () => {
  const cluster = await standing('dtr-ha')
  try {
    await cluster.run(io => inspect({ file: 'dtr-ha.yml', out: 'snap.json' }, io))
    const asked = { file: 'dtr-ha.yml', format: 'text', detailedExitcode: false, out: 'plan.json' } as const
    await cluster.run(io => plan({ ...asked, offline: true, from: 'snap.json' }, io))
    const args = { output: 'plain', parallel: 4, runsDir: 'runs', dryRun: false, yes: true } as const
    expect((await cluster.run(io => apply({ ...args, file: 'plan.json' }, io))).code).toBe(0)
  } finally {
    await cluster.close()
  }
})
