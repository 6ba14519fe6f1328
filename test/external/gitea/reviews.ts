// The pipeline of earlier templates, made of `plan`, `ci comment` and `apply`: a real Gitea on loopback, and simulated hosts.
import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { appendFileSync, mkdtempSync, readFileSync, renameSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { parse } from 'yaml'
import { exits, CommandError } from '../../../src/adapters/terminal/exit.ts'
import { typed } from '../../e2e/cli/readLine.ts'
import { standing } from '../../e2e/cli/standing.ts'
import { whyMissing } from '../../support/programs.ts'
import { retry, startGitea } from './server.ts'

if (whyMissing('gitea', 'git') !== undefined) process.exit(0)

const { jobs } = parse(readFileSync('templates/gitea.yml', 'utf8')) as {
  jobs: { review: { steps: { run: string }[] } }
}
const checkOut = jobs.review.steps[0]?.run ?? ''
const review =
  'runbook plan site.yml --out plan.json\nrunbook ci comment plan.json\nrunbook ci check plan.json'
const apply = 'runbook apply site.yml --yes --approvals-from origin/main'
const RULES = `people: { ann: { gitea: ann }, pat: { gitea: pat } }
approvals: { changes: { count: 1, of: [ann, pat] } }\n`

const cluster = await standing('minimal')
const { folder } = cluster
const gitea = await startGitea(true)
const token = await gitea.createToken()

/** Runs the lines of a script that call runbook, in a new checkout of the commit. Stops at the first that fails. */
async function runJob(script: string, commit: string, variables: NodeJS.ProcessEnv) {
  const cwd = mkdtempSync(join(folder, 'job-'))
  execFileSync('bash', ['-ec', checkOut], {
    cwd,
    env: { PATH: process.env['PATH'], ...inActions(commit) },
    stdio: ['ignore', 'inherit', 'inherit'],
  })
  let text = ''
  for (const [, line = ''] of script.matchAll(/^runbook (.*)$/gm)) {
    const result = await cluster
      .run(io => typed(line.split(' '), { ...io, cwd, env: { ...io.env, ...variables } }))
      .catch((error: unknown) => {
        if (!(error instanceof CommandError)) throw error
        return { code: exits[error.exit], err: error.message }
      })
    text += result.err
    if (result.code !== 0) return `exit ${result.code}: ${text}`
  }
  return `exit 0: ${text}`
}

function inActions(commit: string, ref = 'refs/heads/main'): NodeJS.ProcessEnv {
  const job = { GITHUB_SERVER_URL: gitea.url, GITHUB_REPOSITORY: 'ops/site', GITHUB_SHA: commit }
  return { ...job, GITHUB_REF: ref, GITHUB_ACTIONS: 'true', GITEA_ACTIONS: 'true', GITEA_TOKEN: token }
}

function check(title: string, observed: string, expected: RegExp): void {
  assert.match(observed, expected)
  console.log(`ok: ${title}`)
}

function pushStep(branch: string, name: string): string {
  appendFileSync(
    join(folder, 'site.yml'),
    `  - { name: ${name}, file: { path: /etc/${name}, content: x } }\n`,
  )
  return gitea.push(folder, branch, 'site.yml')
}

/** Gitea's times have whole seconds, and a review must be later than the comment. */
async function submitReview(pr: number, user: string, event = 'APPROVED') {
  await sleep(1100)
  return gitea.call(user, 'POST', `/pulls/${pr}/reviews`, { event, body: 'Read it.' })
}

async function merge(pr: number, style: string): Promise<string> {
  await retry(() => gitea.call('pat', 'POST', `/pulls/${pr}/merge`, { Do: style }))
  return String((await gitea.call('pat', 'GET', `/pulls/${pr}`))['merge_commit_sha'])
}

const readApi = async (path: string) => JSON.stringify(await gitea.call('pat', 'GET', path))
const listFiles = (): string => Object.keys(cluster.simulation.hosts['m1']?.files ?? {}).join(' ')

try {
  renameSync(join(folder, 'minimal.yml'), join(folder, 'site.yml'))
  writeFileSync(join(folder, 'approvals.yml'), RULES)
  gitea.push(folder, 'main', 'site.yml', 'approvals.yml', 'files')
  appendFileSync(join(folder, 'site.yml'), 'steps:\n')

  const comment = (commit: string) => runJob(review, commit, inActions(commit, 'refs/pull/1/head'))
  const deploy = (commit: string) => runJob(apply, commit, inActions(commit))
  const first = pushStep('one', 'first')
  await retry(() => gitea.call('pat', 'POST', '/pulls', { base: 'main', head: 'one', title: 'One' }))
  check('the plan is posted', await comment(first), /^exit 0[^]*commented at gitea/)
  check('with its picture', await readApi('/issues/1/comments'), /```mermaid.*Approving commit/)
  check('and a status', await readApi(`/statuses/${first}`), /"success".*runbook site.yml/)
  check('no review, no change', await deploy(first), /^exit 19[^]*0 of 1/)

  await submitReview(1, 'ann')
  const second = pushStep('one', 'second')
  await retry(async () => assert.match(await readApi('/pulls/1/reviews'), /"stale":true/))
  check('the comment follows a push', await comment(second), /^exit 0[^]*updated the comment/)
  check(
    'an outdated review is refused',
    await deploy(second),
    /^exit 19[^]*ann does not count: it was given for commit/,
  )
  await submitReview(1, 'ann')
  await submitReview(1, 'ann', 'REQUEST_CHANGES')
  check('a withdrawn review is refused', await deploy(second), /^exit 19[^]*no other approving review/)
  const { id } = await submitReview(1, 'ann')
  await gitea.call('pat', 'POST', `/pulls/1/reviews/${String(id)}/dismissals`, { message: 'No.' })
  check('a dismissed review is refused', await deploy(second), /^exit 19[^]*no other approving review/)
  assert.doesNotMatch(listFiles(), /first|second/)

  const [posted] = JSON.parse(await readApi('/issues/1/comments')) as { id: number; body: string }[]
  await gitea.call('pat', 'PATCH', `/issues/comments/${posted?.id}`, {
    body: `${posted?.body}\n\nOnly a dry run.`,
  })
  await submitReview(1, 'ann')
  check('a comment with appended text is refused', await deploy(second), /^exit 19[^]*it was edited/)
  await comment(second)

  await submitReview(1, 'ann')
  await submitReview(1, 'ann', 'COMMENT')
  check('a job that runs again keeps the comment', await comment(second), /already up to date/)
  const merged = await merge(1, 'merge')
  check('the merged plan is applied', await deploy(merged), /^exit 0[^]*is approved by ann \(pull request 1/)
  check('and the host has changed', listFiles(), /\/etc\/first.*\/etc\/second/)

  // The same from another CI service, with a squash.
  execFileSync('git', ['fetch', '-q', gitea.repo.replace('//', `//runbook:${token}@`), 'main'], {
    cwd: folder,
  })
  execFileSync('git', ['reset', '-q', 'FETCH_HEAD'], { cwd: folder })
  const third = pushStep('two', 'third')
  await retry(() => gitea.call('pat', 'POST', '/pulls', { base: 'main', head: 'two', title: 'Two' }))
  const flags = `--forge gitea --repo ${gitea.repo}.git`
  const named = review.replaceAll(/^ *runbook ci \w+ \S+/gm, `$& ${flags} --pr 2`)
  check('--forge posts the plan', await runJob(named, third, { GITEA_TOKEN: token }), /^exit 0[^]*commented/)
  await submitReview(2, 'ann')
  const squashed = await merge(2, 'squash')
  const deployWith = (key: string) => runJob(`${apply} ${flags}`, squashed, { GITEA_TOKEN: key })
  const narrow = await gitea.createToken(['read:issue', 'read:repository'])
  check(
    'a token that cannot learn its account trusts no comment',
    await deployWith(narrow),
    /^exit 19[^]*no comment/,
  )
  check('--forge applies the plan', await deployWith(token), /^exit 0[^]*is approved by ann \(pull request 2/)
  check('and the host has changed', listFiles(), /\/etc\/third/)

  // The host loses what pull request 1 made, so that its job has work again.
  delete cluster.simulation.hosts['m1']?.files['/etc/first']
  check('an old job is refused', await deploy(merged), /^exit 19[^]*main has changed site.yml since/)
} finally {
  await gitea.close()
  await cluster.close()
}
