import { execFileSync } from 'node:child_process'
import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, it } from 'vitest'
import type { SavedPlan } from '../../../src/plan/saved.ts'
import { loadSavedPlan } from '../../../src/workflow/plans/planFile.ts'
import { planFormats } from '../../../src/views/planFormats.ts'
import { requireApprovals } from '../../../src/workflow/approvals/approvals.ts'
import { exits } from '../../../src/adapters/terminal/exit.ts'
import { captureIo } from '../cli/captureIo.ts'
import { typed } from '../cli/readLine.ts'
import { unpackReleases } from './versions.ts'
import { acceptRisksFor } from './risks.ts'

/** Steps that a playbook has no more, or has now, for a reason: where what was planned then was wrong. By version and playbook. */
const corrected: {
  readonly [version: string]: {
    readonly [playbook: string]: { readonly gone?: readonly string[]; readonly added?: readonly string[] }
  }
} = {
  // Images come to all hosts first since then, in steps of their own.
  cd4b859: {
    'dtr-5-s3.yml': { added: pulled('ucp-3.2.6', 'm1 m2 m3 w1', 'dtr-2.7.6', 'd1 d2 d3 d4 d5') },
    'dtr-ha.yml': { added: pulled('ucp-3.2.6', 'm1 m2 m3 w1 w2', 'dtr-2.7.6', 'd1 d2 d3') },
    'minimal.yml': { added: pulled('ucp-3.2.6', 'm1', 'dtr-2.7.6', 'd1') },
    'msr-2.9-mke-3.yml': {
      added: pulled('ucp-3.5.5', 'mke1 mke2 mke3 app1', 'dtr-2.9.10', 'msr1 msr2 msr3'),
    },
    'multi-site.yml': {
      added: pulled(
        ...(['ucp-3.2.6', 'm1.east m2.west m3.north w1.east w2.west'] as const),
        ...(['dtr-2.7.6', 'd1.east d2.west d3.north'] as const),
        '.example.com',
      ),
    },
    'steps.yml': { added: pulled('ucp-3.2.6', 'm1', 'dtr-2.7.6', 'd1') },
  },
  // A service with a local volume is pinned to its node, also without a backup.
  '62d1fbdd': { 'stack.yml': { added: ['stack.pin@m1:late'] } },
}

/**
 * Steps that not every released version planned, by playbook. DTR is registered with UCP if its installer has not done so, and checks
 * logins at UCP's balanced name, so that any manager may fail. A stack's tasks are awaited by a step of their own.
 * A replica on a path is kept from serving without its share.
 */
const addedLater: { readonly [playbook: string]: readonly string[] } = {
  'dtr-5-s3.yml': ['dtr.install@d1:register', 'dtr.balanceLogins@d1'],
  'dtr-ha.yml': ['dtr.install@d1:register', 'dtr.balanceLogins@d1'],
  'msr-2.9-mke-3.yml': ['dtr.install@msr1:register', 'dtr.balanceLogins@msr1'],
  'multi-site.yml': [
    'dtr.install@d1.east.example.com:register',
    'dtr.balanceLogins@d1.east.example.com',
    ...['d1.east', 'd2.west', 'd3.north'].map(host => `storage.guard@${host}.example.com`),
  ],
  'minimal.yml': ['dtr.install@d1:register'],
  'steps.yml': ['dtr.install@d1:register', 'storage.guard@d1'],
  'stack.yml': ['stack.wait@m1:shop'],
}

/** Every node gets the images of UCP, and replicas those of DTR too. */
function pulled(ucp: string, nodes: string, dtr: string, replicas: string, domain = ''): readonly string[] {
  const on = (hosts: string, release: string): readonly string[] =>
    hosts.split(' ').map(host => `images.pull@${host}${domain}:${release}`)
  return [...on(`${nodes} ${replicas}`, ucp), ...on(replicas, dtr)]
}

const ymlIn = (path: string): readonly string[] => readdirSync(path).filter(name => name.endsWith('.yml'))

describe.each(unpackReleases())('what %s wrote', { timeout: 60_000 }, (version, released) => {
  const captured = captureIo(released)
  acceptRisksFor('plan', join(released, 'playbooks'))
  const run = async (...argv: readonly string[]): Promise<string> => {
    captured.clear()
    expect(await typed(argv, captured.io), captured.out + captured.err).toBe(0)
    return captured.out
  }
  const saved = (file: string): SavedPlan => loadSavedPlan(file, captured.io)
  const idsIn = (file: string): readonly string[] => saved(file).plan.steps.map(({ id }) => id)

  it.each(ymlIn(join(released, 'playbooks')))('playbooks/%s is valid and has the same steps', async name => {
    const file = join('playbooks', name)
    await run('validate', join(released, file))
    await run('plan', file, '--offline', '--out', 'now.json')
    const before = join('plans', name.replace(/yml$/, 'json'))
    // These have the plans of only some examples.
    if (['18ebe913', '5ce17c4f'].includes(version) && !existsSync(join(released, before))) return
    const { gone = [], added = [] } = corrected[version]?.[name] ?? {}
    const [was, is] = [idsIn(before), idsIn('now.json')]
    const newIds = [...added, ...(addedLater[name] ?? []).filter(id => !was.includes(id))]
    expect(is.filter(id => !newIds.includes(id))).toEqual(was.filter(id => !gone.includes(id)))
    expect(await run('plan', 'diff', before, 'now.json')).toContain(saved(before).digest.slice(0, 12))
  })

  const otherPlaybooks = ['everyday', 'library/examples']
    .filter(name => existsSync(join(released, 'playbooks', name)))
    .flatMap(name => ymlIn(join(released, 'playbooks', name)).map(file => join('playbooks', name, file)))
    .filter(file => /^runbook: 1/m.test(readFileSync(join(released, file), 'utf8')))
  for (const file of otherPlaybooks)
    it(`${file} is valid and can be planned`, async () => {
      if (file.endsWith('patroni.yml')) await keepPatroniSettingsFromEtcd(file)
      await run('plan', file, '--offline')
    })

  /** Both step files have `settings`, so the playbook must now say which value etcd gets. */
  async function keepPatroniSettingsFromEtcd(file: string): Promise<void> {
    captured.clear()
    await expect(typed(['plan', file, '--offline'], captured.io)).rejects.toThrow('cannot be used')
    expect(captured.err.match(/error\[\w+\]/g)).toEqual(['error[RB0227]'])
    const text = readFileSync(join(released, file), 'utf8')
    writeFileSync(join(released, file), text.replace('hosts: etcd\n', '$&    with: { settings: {} }\n'))
  }

  it('every drill is valid, and one can be planned and rehearsed', async () => {
    const drills = join('playbooks', 'drills')
    captured.clear()
    // None was carried out here: exit 18.
    expect(await typed(['drill', 'check', drills], captured.io), captured.err).toBe(exits.unsteady)
    expect(captured.out.trim().split('\n')).toHaveLength(ymlIn(join(released, drills)).length)
    const lost = join(drills, 'lb-loss.yml')
    expect(await run('drill', 'plan', lost)).toContain('Loss of the balancer')
    const answers = join(drills, 'answers/rehearsal.yml')
    await run('drill', 'run', lost, '--mode', 'rehearse', '--answers', answers)
  })

  it.each(readdirSync(join(released, 'plans')))('plans/%s is shown in every form', async name => {
    for (const format of planFormats)
      expect(await run('show', join('plans', name), '--format', format)).not.toBe('')
  })

  it('a signed plan is approved by the rules of then, and no other plan is', () => {
    const at = join(released, 'approvals')
    const git = (...words: readonly string[]): void => {
      const who = ['-c', 'user.name=x', '-c', 'user.email=x@example.com', '-c', 'commit.gpgsign=false']
      execFileSync('git', [...who, ...words], { cwd: at, stdio: 'pipe' })
    }
    git('init', '-q', '-b', 'main')
    git('add', 'approvals.yml')
    git('commit', '-q', '-m', 'rules')
    const { io } = captureIo(at)
    const check = (plan: SavedPlan): void =>
      requireApprovals({ file: 'plan.json', approvalsFrom: 'main' }, 'site.yml', plan, io)
    const signed = loadSavedPlan('plan.json', io)
    const otherName = signed.plan.name === 'dtr-ha' ? 'minimal' : 'dtr-ha'
    expect(() => check(signed)).not.toThrow()
    expect(() => check(saved(`plans/${otherName}.json`))).toThrow(/is not approved/)
  })
})
