import { execFileSync } from 'node:child_process'
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest'
import { readPages } from '../../../../src/adapters/forges/forge.ts'
import { requireReviewsOrSignatures } from '../../../../src/workflow/reviews/reviews.ts'
import { ci } from '../../../../src/cli/commands/ci.ts'
import { digest } from '../../../../src/plan/canonical.ts'
import { createSavedPlan, type SavedPlan, serializeSavedPlan } from '../../../../src/plan/saved.ts'
import { parseApprovalRules } from '../../../../src/workflow/approvals/approvalRules.ts'
import { approvePlan, findRequiredApprovals } from '../../../../src/workflow/approvals/approvals.ts'
import { bare, half, plan } from '../../../unit/views/sample.ts'
import { captureIo } from '../captureIo.ts'
import { accountName, openPullRequest, type StandInForge } from './pullRequest.ts'
import { BOT, environments, tick } from './standIn.ts'

const forges = ['github', 'gitlab', 'bitbucket', 'azure'] as const
const OTHER_COMMIT = 'b'.repeat(40)
const PLAYBOOK = `runbook: 1
name: site
hosts: { a: { address: 198.51.100.11 } }
steps: [{ name: Greeting, file: { path: /etc/motd, source: motd } }]
`
const root = mkdtempSync(join(tmpdir(), 'runbook-reviews-'))

function savedPlan(facts = bare, more: Partial<SavedPlan> = {}): SavedPlan {
  const made = { ...plan, from: { ...plan.from, facts: digest(Object.fromEntries(facts)) } }
  const rest = {
    tool: '1',
    playbook: 'site.yml',
    level: 'live' as const,
    findings: [],
    places: {},
    present: {},
  }
  return { ...createSavedPlan({ ...rest, plan: made, facts }), ...more }
}

function rulesFor(names: readonly string[], more: object = {}): object {
  const ssh = { ann: { ssh: readFileSync(join(root, 'key.pub'), 'utf8').trim() } }
  const person = (name: string) => ({
    ...Object.fromEntries(forges.map(forge => [forge, accountName(forge, name)])),
    ...(name === 'ann' && ssh.ann),
  })
  const people = Object.fromEntries(names.map(name => [name, person(name)]))
  return { people, approvals: { changes: { count: 2, of: names } }, ...more }
}

interface Repository {
  readonly folder: string
  readonly base: string
  readonly head: string
}

function runGit(cwd: string, ...words: readonly string[]): string {
  const who = ['-c', 'user.name=t', '-c', 'user.email=t@example.com']
  return execFileSync('git', [...who, ...words], { cwd, encoding: 'utf8' })
}

/** Makes a branch main with one commit for each version of the rules. All but the first belong to the pull request. */
function createRepository(name: string, ...versions: readonly (object | undefined)[]): Repository {
  const folder = join(root, name)
  mkdirSync(folder)
  const git = (...words: string[]): string => runGit(folder, ...words)
  writeFileSync(join(folder, 'site.yml'), PLAYBOOK)
  writeFileSync(join(folder, 'motd'), 'one')
  git('init', '-q', '-b', 'main')
  for (const rules of versions) {
    if (rules !== undefined) writeFileSync(join(folder, 'approvals.yml'), JSON.stringify(rules))
    git('add', '-A')
    git('commit', '-q', '--allow-empty', '-m', 'x')
  }
  const commits = git('rev-list', 'HEAD').trim().split('\n')
  return { folder, base: commits.at(-1) ?? '', head: commits[0] ?? '' }
}

/** Adds a commit to main that changes one file, and checks out the pull request's merge again. Returns the new commit. */
function changeLater({ folder, head }: Repository, file: string, text = 'later'): string {
  runGit(folder, 'checkout', '-q', 'main')
  writeFileSync(join(folder, file), text)
  runGit(folder, 'add', file)
  runGit(folder, 'commit', '-q', '-m', 'later')
  runGit(folder, 'checkout', '-q', head)
  return runGit(folder, 'rev-parse', 'main').trim()
}

const team = ['pat', 'ann', 'bob', 'robot']
let usual: Repository
beforeAll(() => {
  execFileSync('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', join(root, 'key')])
  usual = createRepository('usual', rulesFor(team), undefined)
})
const opened: Awaited<ReturnType<typeof openPullRequest>>[] = []
afterEach(async () => {
  for (const pull of opened.splice(0)) {
    await pull.close()
    expect(pull.wrong).toEqual([])
  }
})
afterAll(() => rmSync(root, { recursive: true }))

/** Opens a pull request that is squashed into the repository's last commit, and posts the plan of its first push. */
async function open(forge: StandInForge, { folder, base, head: merged } = usual, first = savedPlan()) {
  const head = 'a'.repeat(40)
  const pull = await openPullRequest(forge, base, head)
  opened.push(pull)
  pull.history.mergedAs = merged
  const comment = async (saved: SavedPlan, commit = head): Promise<void> => {
    writeFileSync(join(folder, 'plan.json'), serializeSavedPlan(saved))
    const { io } = captureIo(folder, { env: environments[forge](pull.url, commit) })
    await ci({ what: 'comment', plan: 'plan.json', failOn: 'error' }, io)
  }
  await comment(first)
  return {
    ...pull,
    head,
    comment,
    approveBy: (...names: readonly string[]): void => names.forEach(name => pull.review(name)),
    /** Checks the approvals in a job of the branch main, and returns the output. */
    async apply(saved = savedPlan()): Promise<string> {
      const variables = Object.entries(environments[forge](pull.url, merged))
      const env = Object.fromEntries(variables.filter(([name]) => !/REQUEST|_PR_|_REF$/.test(name)))
      const captured = captureIo(folder, { env })
      const required = findRequiredApprovals(
        { file: 'plan.json', approvalsFrom: 'main' },
        'site.yml',
        captured.io,
      )
      if (required !== undefined) await requireReviewsOrSignatures(required, 'site.yml', saved, captured.io)
      return captured.err
    },
  }
}

it('reviews at GitLab count after a rebase and a fast-forward', async () => {
  const pull = await open('gitlab')
  pull.history.isFastForward = true
  pull.approveBy('ann', 'bob')
  expect(await pull.apply()).toContain('is approved by ann, bob')
})

describe.each(forges)('reviews at %s', forge => {
  it('approve the plan in the comment, until one is withdrawn', async () => {
    const pull = await open(forge)
    pull.approveBy('eve', 'ann', 'ann', 'robot', 'pat')
    const refusal = await pull.apply().catch((error: unknown) => error)
    expect(refusal).toMatchObject({ exit: 'unanswered' })
    for (const reason of [/changes: 1 of 2/, /eve.* do not name/, /robot .* a bot/, /pat .* the author/])
      expect(String(refusal)).toMatch(reason)
    pull.approveBy('bob')
    pull.review('bob', 'commented')
    expect(await pull.apply()).toMatch(/is approved by ann, bob \(pull request 7/)
    pull.review('ann', 'withdrawn')
    await expect(pull.apply()).rejects.toThrow('changes: 1 of 2')
  })

  it('do not count for another commit, even if the commented one comes back', async () => {
    const pull = await open(forge)
    pull.push(OTHER_COMMIT)
    pull.approveBy('ann', 'bob')
    await expect(pull.apply()).rejects.toThrow(
      /comment shows the plan of commit a{12}, but the last push was b{12}/,
    )
    pull.push(pull.head)
    for (const name of ['ann', 'bob']) pull.review(name, 'imitated')
    await expect(pull.apply()).rejects.toThrow(
      /0 of 2[^]*given for commit b{12}, but the last push was a{12}/,
    )
  })

  it('do not count for a plan that has moved, even after the comment has followed', async () => {
    const pull = await open(forge)
    pull.approveBy('ann', 'bob')
    const moved = savedPlan(half)
    await expect(pull.apply(moved)).rejects.toThrow('the hosts or the playbook have changed since')
    await pull.comment(moved)
    await expect(pull.apply(moved)).rejects.toThrow(/0 of 2[^]*before the comment was last changed/)
    pull.approveBy('ann', 'bob')
    expect(await pull.apply(moved)).toContain('is approved')
  })

  it('do not count for a plan whose digest was put under the text of another', async () => {
    const pull = await open(forge)
    const other = savedPlan(half)
    const comment = pull.comments.find(({ by }) => by === BOT)
    const text = comment?.text.replace(savedPlan().digest, other.digest)
    Object.assign(comment ?? {}, { text, editedAt: tick() })
    pull.approveBy('ann', 'bob')
    await expect(pull.apply(other)).rejects.toThrow('the text of the comment is not that of this plan')
  })

  it("do not count for a stranger's copy of the comment, or in a pull request into another branch", async () => {
    const pull = await open(forge)
    pull.approveBy('ann', 'bob')
    pull.history.target = 'other'
    await expect(pull.apply()).rejects.toThrow('0 of 2')
    pull.history.target = 'main'
    Object.assign(pull.comments.at(-1) ?? {}, { by: 'pat' })
    await expect(pull.apply()).rejects.toThrow('there is no comment')
  })

  it('do not count after a request for changes by the same person', async () => {
    const pull = await open(forge)
    pull.approveBy('ann', 'bob')
    pull.review('ann', 'objected')
    await expect(pull.apply()).rejects.toThrow('changes: 1 of 2')
    pull.approveBy('ann')
    expect(await pull.apply()).toContain('is approved by ann, bob')
  })

  it("do not count in an old job once the branch has changed one of the playbook's files", async () => {
    const repository = createRepository(`old-${forge}`, rulesFor(team), undefined)
    const pull = await open(forge, repository)
    pull.approveBy('ann', 'bob')
    pull.history.tip = changeLater(repository, 'README.md')
    expect(await pull.apply()).toMatch(/^plan \w+ is approved/)
    pull.history.tip = changeLater(repository, 'motd')
    await expect(pull.apply()).rejects.toThrow('no review counts: main has changed motd since')
    // actions/checkout moves the branch back to the job's commit.
    runGit(repository.folder, 'branch', '-f', 'main', repository.head)
    await expect(pull.apply()).rejects.toThrow('no review counts: main has changed motd since')
    pull.history.tip = OTHER_COMMIT
    await expect(pull.apply()).rejects.toThrow(/no review counts: main is at commit b{12} now/)
  })

  it('do not count under a comment with appended text, which the next job removes', async () => {
    const pull = await open(forge)
    const comment = pull.comments.find(({ by }) => by === BOT) ?? { text: '' }
    const { text } = comment
    for (const more of [
      'Only a dry run.',
      'Warnings at the time of planning (1):\n\n- RB0804: only a dry run',
    ]) {
      Object.assign(comment, { text: `${text}\n\n${more}`, editedAt: tick() })
      pull.approveBy('ann', 'bob')
      await expect(pull.apply()).rejects.toThrow('it was edited')
    }
    await pull.comment(savedPlan())
    expect(comment.text).toBe(text)
  })

  it("are warned of if they come from the owner of the job's token", async () => {
    const pull = await open(forge)
    pull.approveBy('ann', 'bob')
    expect(await pull.apply()).not.toContain('warning')
    pull.history.tokenOwner = 'ann'
    Object.assign(pull.comments.at(-1) ?? {}, { by: 'ann' })
    expect(await pull.apply()).toMatch(/^warning: the token of the CI jobs belongs to ann/)
  })

  it('count before the merge too', async () => {
    const pull = await open(forge)
    delete pull.history.mergedAs
    pull.push(usual.head)
    await pull.comment(savedPlan(), usual.head)
    pull.approveBy('ann', 'bob')
    expect(await pull.apply()).toContain('is approved')
  })
})

describe('reviews', () => {
  it('survive jobs that run again, and findings that come and go', async () => {
    const finding = {
      code: 'RB0804',
      severity: 'warning',
      message: 'clocks differ by 3 s',
      path: [],
    } as const
    const pull = await open(
      'github',
      usual,
      savedPlan(bare, { findings: [{ finding }], seen: { at: tick() } }),
    )
    expect(pull.comments.at(-1)?.text).toContain('clocks differ by 3 s')
    pull.approveBy('ann', 'bob')
    await pull.comment(savedPlan(half, { level: 'offline' }))
    await pull.comment(savedPlan())
    expect(pull.comments.at(-1)?.text).toContain('has no warnings')
    expect(await pull.apply()).toContain('is approved')
  })

  it("do not count once the branch's history has lost the merge", async () => {
    const repository = createRepository('rewritten', rulesFor(team), undefined)
    const pull = await open('github', repository)
    pull.approveBy('ann', 'bob')
    runGit(repository.folder, 'reset', '-q', repository.base)
    pull.history.tip = changeLater(repository, 'site.yml')
    await expect(pull.apply()).rejects.toThrow('main has changed site.yml since')
  })

  it('are judged by the rules of the tip, even if the checkout has moved the branch back', async () => {
    const repository = createRepository('moved', rulesFor(team), undefined)
    const pull = await open('github', repository)
    pull.approveBy('ann', 'bob')
    pull.history.tip = changeLater(repository, 'approvals.yml', JSON.stringify(rulesFor(['pat', 'bob'])))
    runGit(repository.folder, 'branch', '-f', 'main', repository.head)
    await expect(pull.apply()).rejects.toThrow('ann does not count')
  })

  it('do not approve an offline plan', async () => {
    const pull = await open('github', usual, savedPlan(bare, { level: 'offline' }))
    pull.approveBy('ann', 'bob')
    await expect(pull.apply()).rejects.toThrow('it must be made from the real hosts')
  })

  it('are judged by the rules from before the pull request, whatever its own say', async () => {
    const lax = rulesFor(team, { approvals: {} })
    const pull = await open(
      'github',
      createRepository('own', rulesFor(team), lax, rulesFor([...team, 'eve'])),
    )
    pull.approveBy('ann', 'eve')
    await expect(pull.apply()).rejects.toThrow(/1 of 2[^]*eve does not count/)
    pull.approveBy('bob')
    expect(await pull.apply()).toContain('is approved')
    const none = await open('github', createRepository('none', rulesFor(team), { people: {}, approvals: {} }))
    await expect(none.apply()).rejects.toThrow('0 of 2')
    const first = await open('github', createRepository('first', undefined, rulesFor(team)))
    first.approveBy('ann', 'bob')
    await expect(first.apply()).rejects.toThrow('has no approvals.yml')
    first.history.base = OTHER_COMMIT
    await expect(first.apply()).rejects.toThrow('is not an earlier commit of this checkout')
  })

  it('are not needed by a team that only signs, whose checkout may be shallow', async () => {
    const ann = readFileSync(join(root, 'key.pub'), 'utf8').trim()
    const repository = createRepository(
      'signing',
      { people: { ann }, approvals: { changes: { count: 1, of: ['ann'] } } },
      undefined,
    )
    const pull = await open('github', { ...repository, base: OTHER_COMMIT })
    await expect(pull.apply()).rejects.toThrow('0 of 1')
    approvePlan('plan.json', savedPlan(), 'ann', join(root, 'key'), captureIo(repository.folder).io)
    expect(await pull.apply()).toBe('')
    pull.history.tip = changeLater(repository, 'motd')
    expect(await pull.apply()).toMatch(/^warning: main has changed motd since/)
  })

  it('add up with signatures, one for each person, and include the author if the rules say so', async () => {
    const repository = createRepository('mixed', rulesFor(team, { selfApproval: true }), undefined)
    const pull = await open('gitlab', repository)
    approvePlan('plan.json', savedPlan(), 'ann', join(root, 'key'), captureIo(repository.folder).io)
    pull.approveBy('ann')
    await expect(pull.apply()).rejects.toThrow('1 of 2')
    pull.approveBy('pat')
    expect(await pull.apply()).toContain('is approved by ann, pat')
  })
})

it.each([
  ['{ githb: ann }', "unknown key 'githb' of ann"],
  ["{ github: '@ann' }", 'without a leading @'],
  ['{ bitbucket: {1-2} }', 'quote an id in braces'],
  ['{ ssh: ann }', 'ann has no public SSH key'],
])('rules with the person %s are refused', (person, message) => {
  expect(() => parseApprovalRules(`people:\n  ann: ${person}\napprovals: {}\n`, 'approvals.yml')).toThrow(
    message,
  )
})

it('rules that need no signature need no people', () => {
  expect(parseApprovalRules('approvals: {}\n', 'approvals.yml')).toEqual({ people: {}, approvals: {} })
})

it('reads a list without pages once, and refuses one without an end', async () => {
  expect(await Array.fromAsync(readPages(() => Promise.resolve([{ id: 1 }])))).toEqual([{ id: 1 }])
  await expect(Array.fromAsync(readPages(id => Promise.resolve([{ id }])))).rejects.toThrow(
    'not read completely',
  )
})
