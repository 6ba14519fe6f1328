// The Gitea templates on a real Gitea, with their jobs run by `act`, against a real swarm.
import { execFileSync } from 'node:child_process'
import { chmodSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { type Job, startRunner } from '../external/gitea/runner.ts'
import { retry, startGitea } from '../external/gitea/server.ts'
import { whyMissing } from '../support/programs.ts'
import { shipped } from '../support/shipped.ts'
import { placeOrder, raiseShop } from './application/site.ts'
import { must, sleep, until } from './command.ts'
import { labDown } from './harness.ts'
import { whyNoLab } from './machine.ts'
import type { Site } from './shipped.ts'
import { editFile } from './shop.ts'

const reason = (await whyNoLab()) ?? whyMissing('gitea', 'act')
if (reason !== undefined) console.warn(`skipped: ${reason}`)

/** If set, pictures of the pull requests are saved in this folder. */
const pictures = process.env['RUNBOOK_PICTURES']

describe.skipIf(reason !== undefined)('pull requests on Gitea', { timeout: 600_000 }, () => {
  let site: Site
  let gitea: Awaited<ReturnType<typeof startGitea>>
  let runner: Awaited<ReturnType<typeof startRunner>>
  let seenJobs = 0
  const closers: (() => Promise<void> | void)[] = [labDown]

  const git = (...words: string[]) => execFileSync('git', words, { cwd: site.directory, stdio: 'pipe' })
  const onHost = (line: string) => site.lab.host('m1').must(line)

  function addWorkflow(template: string, name: string, cron?: string): void {
    const text = readFileSync(`templates/${template}`, 'utf8').replaceAll('site.yml', site.file)
    const path = join(site.directory, '.gitea/workflows', name)
    writeFileSync(path, cron === undefined ? text : text.replace(/cron: .*/, `cron: '${cron}'`))
  }

  /** Waits for the next job of this name that is not skipped. */
  async function awaitJob(name: string): Promise<Job> {
    const isNext = (job: Job) => job.name === name && job.result !== undefined && job.result !== 'skipped'
    const job = await until(`the job ${name}`, 400_000, () =>
      Promise.resolve(runner.jobs.slice(seenJobs).find(isNext)),
    )
    seenJobs = runner.jobs.indexOf(job) + 1
    console.info(job.log)
    return job
  }

  function checkOutMain(): void {
    git('fetch', '-q', gitea.gitUrl, 'main')
    git('reset', '-q', '--hard', 'FETCH_HEAD')
  }

  async function propose(title: string, edit: () => void): Promise<number> {
    checkOutMain()
    edit()
    const head = title.replaceAll(' ', '-')
    gitea.push(site.directory, head, '-u')
    const { number } = await retry(() => gitea.call('pat', 'POST', '/pulls', { base: 'main', head, title }))
    expect((await awaitJob('review')).result).toBe('success')
    return Number(number)
  }

  async function approve(pull: number): Promise<void> {
    // Gitea's times have whole seconds, and a review must be later than the comment.
    await sleep(1100)
    await gitea.call('ann', 'POST', `/pulls/${pull}/reviews`, { event: 'APPROVED' })
    await awaitJob('review')
  }

  const merge = (pull: number) =>
    retry(() => gitea.call('pat', 'POST', `/pulls/${pull}/merge`, { Do: 'merge' }))

  async function readCheck(pull: number): Promise<string> {
    const { head } = (await gitea.call('pat', 'GET', `/pulls/${pull}`)) as { head: { sha: string } }
    const { statuses } = (await gitea.call('pat', 'GET', `/commits/${head.sha}/status`)) as {
      statuses: Record<string, string>[]
    }
    const { status, description } =
      statuses.find(({ context }) => context === `runbook review ${site.file}`) ?? {}
    return `${status}: ${description}`
  }

  async function readComment(pull: number, kind: string): Promise<string> {
    const comments = (await gitea.call('pat', 'GET', `/issues/${pull}/comments`)) as unknown as {
      body: string
    }[]
    return comments.findLast(({ body }) => body.startsWith(`<!-- runbook:${kind} `))?.body ?? ''
  }

  async function savePicture(pull: number, name: string): Promise<void> {
    if (pictures === undefined) return
    const flags =
      '--headless --no-sandbox --disable-gpu --disable-background-networking --window-size=1100,2000 --virtual-time-budget=5000'
    await must([
      'chromium',
      ...flags.split(' '),
      `--screenshot=${pictures}/${name}.png`,
      `${gitea.repo}/pulls/${pull}`,
    ])
  }

  beforeAll(async () => {
    site = await raiseShop({ without: ['m2', 'm3'], spare: ['spare1'] })
    closers.push(() => site.discard())
    site.set('swarm.managers', ['m1'])
    site.set('backup.to.directory', join(site.directory, '../backups'))
    editFile(site, 'base.yml', /^ +keep: .*\n/m, '')
    await site.done('apply', site.file, '--yes')
    await site.done(
      'new',
      'drill',
      '--playbook',
      site.file,
      '--scenario',
      'backup',
      '--hosts',
      site.lab.host('spare1').address,
    )
    writeFileSync(
      join(site.directory, 'approvals.yml'),
      'people: { ann: { gitea: ann } }\napprovals: { changes: { count: 1, of: [ann] } }\n',
    )
    writeFileSync(join(site.directory, 'README.md'), 'The shop\n')
    writeFileSync(join(site.directory, '.gitignore'), '.runbook\nbackup.agekey\n')
    mkdirSync(join(site.directory, '.gitea/workflows'), { recursive: true })
    addWorkflow('gitea.yml', 'runbook.yml')
    const bin = join(site.directory, '../bin')
    mkdirSync(bin)
    writeFileSync(join(bin, 'runbook'), `#!/bin/sh\nexec '${process.execPath}' '${shipped}' "$@"\n`)
    chmodSync(join(bin, 'runbook'), 0o755)
    gitea = await startGitea(pictures === undefined)
    closers.push(gitea.close)
    runner = await startRunner(gitea.url, await gitea.createRunnerToken(), {
      ...site.env,
      PATH: `${bin}:${process.env['PATH']}`,
    })
    closers.push(() => runner.close())
    gitea.push(site.directory, 'main', '.')
  }, 900_000)

  afterAll(async () => {
    for (const close of closers.toReversed()) await close()
  })

  test('of two competing pull requests, one is applied, and the other is told that it was not', async () => {
    const release = await propose('Release 2', () => editFile(site, 'base.yml', /tag: '?1'?/, "tag: '2'"))
    const label = await propose('Label the node', () =>
      site.set('swarm.nodes', { m1: { labels: { disk: 'ssd' } } }),
    )
    expect(await readCheck(release)).toBe('failure: waits for approvals: changes: 0 of 1 (ann)')
    await savePicture(release, 'waiting')
    await approve(release)
    await approve(label)
    expect(await readCheck(release)).toBe('success: will be applied after the merge: approved by ann')

    await merge(release)
    expect((await awaitJob('apply')).result).toBe('success')
    expect(await readComment(release, 'outcome')).toMatch(
      /applied, with \d changes?[^]*Cluster: shop: [^]*The job took/,
    )
    expect(await placeOrder(site, 'm1')).toMatch(/^200 2 /)
    await savePicture(release, 'applied')

    await merge(label)
    expect((await awaitJob('apply')).result).toBe('failure')
    expect(await readComment(label, 'outcome')).toMatch(
      /refused, and nothing was changed[^]*have changed since[^]*Next:/,
    )
    expect(await onHost("docker node inspect self -f '{{.Spec.Labels}}'")).not.toContain('ssd')
    await savePicture(label, 'refused')
  })

  test('a review outlasts "Update branch", and a job that failed continues while somebody pushes', async () => {
    const steps = [
      { name: 'Count', command: { shell: 'echo once >>/root/count' } },
      { name: 'Fetch', command: { shell: 'cat /root/mirror' } },
      { name: 'Wait', command: { shell: 'touch /root/waiting; until [ -e /root/go ]; do sleep 1; done' } },
    ]
    const pull = await propose('Fetch the data', () => site.set('steps', steps))
    expect(await readComment(pull, 'status')).toMatch(/Not from this pull request[^]*m1/)
    await approve(pull)
    const pushReadme = (text: string): void => {
      checkOutMain()
      writeFileSync(join(site.directory, 'README.md'), text)
      gitea.push(site.directory, 'main', 'README.md')
    }
    pushReadme('Open\n')
    await retry(() => gitea.call('pat', 'POST', `/pulls/${pull}/update`))
    await awaitJob('review')
    expect(await readCheck(pull)).toMatch(/^success/)

    await merge(pull)
    const failed = await awaitJob('apply')
    expect(await readComment(pull, 'outcome')).toMatch(/failed after[^]*Fetch on m1: exit code 1/)
    expect(await readComment(pull, 'outcome')).not.toContain('No such file')

    await onHost('touch /root/mirror')
    await gitea.rerun(failed.run)
    await onHost('timeout 50 sh -c "until [ -e /root/waiting ]; do sleep 0.5; done"')
    pushReadme('Open all night\n')
    // Gitea works on a push in the background.
    await sleep(5000)
    await onHost('touch /root/go')
    const continued = await awaitJob('apply')
    expect(continued.result).toBe('success')
    for (const { log } of [failed, continued]) expect(log).toMatch(/:\d\d 3 +Fetch/)
    expect(await readComment(pull, 'outcome')).toMatch(/applied, with[^]*has continued run/)
    expect(await onHost("cat /root/count; docker node inspect self -f '{{.Spec.Labels}}'")).toMatch(
      /^once\nmap.*disk:ssd/,
    )
    await savePicture(pull, 'continued')
  })

  test('a schedule makes a backup, and another restores it on the spare host', async () => {
    async function schedule(name: string): Promise<Job> {
      checkOutMain()
      site.set('steps', [])
      site.set('backup.encrypt.identity', 'env:BACKUP_KEY')
      const soon = new Date(Date.now() + 75_000)
      addWorkflow(`gitea-schedule/${name}.yml`, 'schedule.yml', `${soon.getUTCMinutes()} * * * *`)
      gitea.push(site.directory, 'main', '.gitea', site.file)
      return awaitJob(name)
    }
    // The playbook does not name the IPv6 addresses of the lab's hosts. So RB0943 refuses the drill, and advises this.
    await site.lab.host('spare1').must('sysctl net.ipv6.conf.eth0.disable_ipv6=1')
    const key = readFileSync(join(site.directory, 'backup.agekey'), 'utf8')
    await gitea.call('admin1', 'PUT', '/actions/secrets/BACKUP_KEY', { data: key })
    expect(await schedule('backup')).toMatchObject({ event: 'schedule', result: 'success' })
    expect(await schedule('drill')).toMatchObject({ event: 'schedule', result: 'success' })
    expect(readFileSync(join(runner.artifacts, 'drill.html'), 'utf8')).toContain('every objective met')
  })
})
