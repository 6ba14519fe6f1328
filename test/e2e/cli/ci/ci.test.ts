import { readFileSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { ci, type CiArgs } from '../../../../src/cli/commands/ci.ts'
import { digest } from '../../../../src/plan/canonical.ts'
import type { Facts } from '../../../../src/plan/fact.ts'
import { serializeSavedPlan, createSavedPlan } from '../../../../src/plan/saved.ts'
import type { Plan, Step } from '../../../../src/plan/step.ts'
import { connectRuntime } from '../../../../src/workflow/observe/connect.ts'
import { refusePullRequestTargetJob } from '../../../../src/adapters/terminal/trusted.ts'
import { formatWorkflowCommand } from '../../../../src/views/workflowCommand.ts'
import { bare, built, half, plan } from '../../../unit/views/sample.ts'
import { captureIo } from '../captureIo.ts'
import { environments, type ForgeName, standIn } from './standIn.ts'
import { createTempFolder } from '../../../support/tempFolder.ts'

const sha = 'a'.repeat(40)
const forges = Object.keys(environments) as ForgeName[]

const folder = createTempFolder()
let out = ''
let err = ''

function write(
  name: string,
  facts: Facts,
  steps: readonly Step[] = plan.steps,
  playbook = 'site.yml',
): string {
  const made: Plan = { ...plan, steps, from: { ...plan.from, facts: digest(Object.fromEntries(facts)) } }
  const saved = createSavedPlan({
    tool: '1',
    plan: made,
    playbook,
    level: 'live',
    facts,
    findings: [],
    places: { 'node-1': 'site.yml:5:3' },
    present: {},
    seen: { at: '1970-01-01T00:00:00.000Z' },
  })
  writeFileSync(join(folder, name), serializeSavedPlan(saved))
  return name
}

async function run(
  what: CiArgs['what'],
  file: string,
  env: NodeJS.ProcessEnv,
  more: Partial<CiArgs> = {},
): Promise<number> {
  out = err = ''
  const io = captureIo(folder, {
    out: text => void (out += text),
    annotate: command => void (out += formatWorkflowCommand(command)),
    err: text => void (err += text),
    env,
    clock: { now: () => 240_000, sleep: () => Promise.resolve() },
  }).io
  return ci({ what, plan: file, failOn: 'error', ...more }, io)
}

it.each([
  ['ucp.sans', 12],
  ['docker.install', 0],
] as const)(
  '--fail-on interrupts answers a step %s without a risk with %i, as the screen does',
  async (kind, code) => {
    const server = await standIn('github')
    const steps = plan.steps.map((step): Step => ({ ...step, kind, risk: 'none' }))
    const file = write('kinds.json', bare, steps)
    expect(await run('check', file, environments.github(server.url), { failOn: 'interrupts' })).toBe(code)
    expect(JSON.stringify(server.checks).includes('no downtime')).toBe(code === 0)
    await server.close()
  },
)

describe('--forge, --repo and --pr', () => {
  it.each([
    [
      'gitea',
      'https://me:pw@example.com/git/o/r.git',
      'GITEA_TOKEN',
      'https://example.com/git/api/v1/repos/o/r/issues/7/',
    ],
    [
      'forgejo',
      'https://example.com/o/r/',
      'FORGEJO_TOKEN',
      'https://example.com/api/v1/repos/o/r/issues/7/',
    ],
    ['github', 'https://github.com/o/r', 'GITHUB_TOKEN', 'https://api.github.com/repos/o/r/issues/7/'],
    ['github', 'https://acme.ghe.com/o/r', 'GITHUB_TOKEN', 'https://api.acme.ghe.com/repos/o/r/issues/7/'],
    ['github', 'https://example.com/o/r', 'GITHUB_TOKEN', 'https://example.com/api/v3/repos/o/r/issues/7/'],
    [
      'gitlab',
      'https://example.com/a/b/r',
      'GITLAB_TOKEN',
      'https://example.com/api/v4/projects/a%2Fb%2Fr/merge_requests/7/',
    ],
    [
      'bitbucket',
      'https://bitbucket.org/w/r',
      'BITBUCKET_TOKEN',
      'https://api.bitbucket.org/2.0/repositories/w/r/pullrequests/7/',
    ],
    [
      'azure',
      'https://example.com/o/My%20P/_git/r',
      'SYSTEM_ACCESSTOKEN',
      'https://example.com/o/My%20P/_apis/git/repositories/r/pullRequests/7/',
    ],
  ] as const)('lead to the API of %s at %s', async (forge, repo, token, api) => {
    const fetch = vi.spyOn(globalThis, 'fetch').mockResolvedValue(new Response('', { status: 404 }))
    onTestFinished(() => fetch.mockRestore())
    const flags = { forge, repo, pr: 7, commit: sha }
    await expect(run('comment', write('bare.json', bare), { [token]: 't' }, flags)).rejects.toThrow(
      `GET ${api}`,
    )
  })

  it.each([
    [{ pr: 7 }, 'name both the forge and the repository'],
    [{ forge: 'gitea', repo: 'o/r', pr: 7 }, '--repo is not the URL of a repository at gitea'],
    [{ forge: 'gitea', repo: 'http://127.0.0.1:9/o/r' }, 'needs the number of the pull request'],
    // The job's own token is for another server.
    [
      { forge: 'gitea', repo: 'http://127.0.0.1:9/o/r', pr: 7, commit: sha },
      'GITEA_TOKEN, or in Actions GITHUB_TOKEN is not set',
    ],
  ] as const)('are refused as %j', async (flags, message) => {
    const env = environments.github('http://127.0.0.1:9')
    await expect(run('comment', write('bare.json', bare), env, flags)).rejects.toThrow(message)
  })
})

describe.each(forges)('%s', forge => {
  it('keeps one comment, found again among many, and says nothing of a plan without changes', async () => {
    const server = await standIn(forge)
    const env = environments[forge](server.url)
    await run('comment', write('built.json', built), env)
    expect(server.comments).toHaveLength(3)
    await run('comment', write('bare.json', bare), env)
    expect(server.comments).toHaveLength(4)
    expect(server.comments[3]?.text).toMatch(
      /runbook:plan v1 file=site.yml[^]*queried on 1970-01-01 00:00 UTC/,
    )
    expect(server.comments[3]?.text).not.toContain('bare.json')
    expect(server.comments[3]?.text.includes('```mermaid')).toBe(forge !== 'bitbucket' && forge !== 'azure')
    if (forge !== 'azure') expect(server.comments[3]?.text).toContain('of commit aaaaaaaaaaaa')
    await run('comment', write('half.json', half), env, { previous: 'bare.json' })
    expect(server.comments).toHaveLength(4)
    expect(server.comments[3]?.text).toContain('Changed since last push')
    await run('comment', 'built.json', env)
    expect(server.comments).toHaveLength(4)
    expect(server.comments[3]?.text).toContain('no changes')
    expect(server.comments[0]?.text).toBe('a reviewer says 0')
    expect(server.wrong).toEqual([])
    await server.close()
  })

  it('writes no plan into the comment of a stranger that begins as ours do', async () => {
    const server = await standIn(forge)
    const env = environments[forge](server.url)
    await run('comment', write('bare.json', bare), env)
    const [forged] = server.comments
    if (forged !== undefined) forged.text = server.comments[3]?.text ?? ''
    await run('comment', write('half.json', half), env)
    expect(server.comments).toHaveLength(4)
    expect(server.comments[3]?.text).not.toBe(forged?.text)
    expect(server.wrong).toEqual([])
    await server.close()
  })

  it.each([3, 50, 500])('fits a plan of %i hosts', async hosts => {
    const [first] = plan.steps
    if (first === undefined) throw new Error('the sample has lost its steps')
    const content = 'a line of a file that is managed\n'.repeat(40)
    const steps = Array.from({ length: hosts }, (_, i) => ({
      ...first,
      id: `file@node-${i}`,
      run: [{ write: '/etc/x', content, mode: '0644' }],
    }))
    const server = await standIn(forge)
    await run('comment', write('many.json', bare, [...plan.steps, ...steps]), environments[forge](server.url))
    expect(server.wrong).toEqual([])
    expect(server.comments[3]?.text.length).toBeGreaterThan(500)
    await server.close()
  })

  it('reports a verdict by the threshold', async () => {
    const server = await standIn(forge)
    const env = environments[forge](server.url)
    expect(await run('check', 'bare.json', env)).toBe(0)
    expect(await run('check', 'bare.json', env, { failOn: 'irreversible' })).toBe(12)
    expect(server.checks).toHaveLength(2)
    expect(JSON.stringify(server.checks[1])).toMatch(/"(failure|failed|FAILED)"/)
    expect(JSON.stringify(server.checks[0])).not.toMatch(/"(failure|failed|FAILED)"/)
    expect(server.wrong).toEqual([])
    await server.close()
  })

  it('keeps playbooks apart whose names differ only late, or only in letters that a marker cannot hold', async () => {
    const server = await standIn(forge)
    const env = environments[forge](server.url)
    for (const playbook of [
      'clusters/production/europe/frankfurt-1.yml',
      'clusters/production/europe/frankfurt-2.yml',
      'сайт.yml',
      'окно.yml',
    ]) {
      await run('comment', write('named.json', bare, plan.steps, playbook), env)
      await run('check', 'named.json', env)
    }
    expect(server.comments).toHaveLength(7)
    // What a forge tells statuses by: a second one of the same name takes the place of the first.
    const names = (server.checks as { key?: string; context?: string | object; name?: string }[]).map(one =>
      JSON.stringify(one.key ?? one.context ?? one.name),
    )
    expect(new Set(names).size).toBe(4)
    expect(server.wrong).toEqual([])
    await server.close()
  })

  it('asks again where there were too many requests', async () => {
    const server = await standIn(forge, { busy: 2 })
    const env = environments[forge](server.url)
    await run('comment', 'bare.json', env)
    expect(server.comments).toHaveLength(4)
    await server.close()
  })

  it('writes one comment, also where the first answer was lost', async () => {
    const server = await standIn(forge, { drops: true })
    await run('comment', 'bare.json', environments[forge](server.url))
    expect(server.comments).toHaveLength(4)
    expect(server.wrong).toEqual([])
    await server.close()
  })

  it('gives its verdict also with a token that may only read, or with none, and says what it leaves out', async () => {
    const server = await standIn(forge, { readOnly: true })
    const env = environments[forge](server.url)
    const token = Object.entries(env).find(([, value]) => value === 't0ken')?.[0] ?? ''
    expect(await run('comment', 'bare.json', env)).toBe(0)
    expect(out + err).toMatch(/no comment was written[^]*403/)
    for (const given of [env, { ...env, [token]: '' }]) {
      expect(await run('check', 'bare.json', given)).toBe(0)
      expect(await run('check', 'bare.json', given, { failOn: 'irreversible' })).toBe(12)
      expect(out + err).toContain('no check was written')
    }
    await server.close()
  })

  it('names what it misses, and keeps the token out of it', async () => {
    const server = await standIn(forge)
    const env = environments[forge](server.url)
    await server.close()
    const failed = await run('comment', 'bare.json', env).catch((error: unknown) => error)
    expect(failed).toMatchObject({ exit: 'unreachable' })
    expect(JSON.stringify(failed) + String(failed)).not.toContain('t0ken')
    const token = Object.entries(env).find(([, value]) => value === 't0ken')?.[0] ?? ''
    await expect(run('comment', 'bare.json', { ...env, [token]: '' })).rejects.toMatchObject({
      exit: 'usage',
      message: expect.stringContaining(token) as string,
    })
  })
})

describe('GitHub', () => {
  const env = environments.github('http://127.0.0.1:1')
  const answerWith = (body: string, headers = {}): void => {
    const fetch = vi
      .spyOn(globalThis, 'fetch')
      .mockImplementation(() => Promise.resolve(new Response(body, { status: 403, headers })))
    onTestFinished(() => fetch.mockRestore())
  }

  it.each([
    ['API rate limit exceeded', { 'x-ratelimit-remaining': '0', 'x-ratelimit-reset': '9999999999' }],
    ['You have exceeded a secondary rate limit', {}],
  ])('fails the job with "%s", since an earlier plan may still be shown', async (message, headers) => {
    answerWith(JSON.stringify({ message }), headers)
    await expect(run('comment', write('bare.json', bare), env)).rejects.toThrow('the rate limit is reached')
  })

  it('takes no check from a personal token, and the job says so', async () => {
    answerWith('{"message":"You must authenticate via a GitHub App."}')
    expect(await run('check', write('bare.json', bare), { ...env, GITHUB_TOKEN: 'ghp_x' })).toBe(0)
    expect(out + err).toContain('GITHUB_TOKEN is a personal token')
  })
})

describe('what forges know by now', () => {
  it('is found again: a short key of Bitbucket', async () => {
    const server = await standIn('bitbucket')
    const env = environments.bitbucket(server.url)
    await run('check', write('bare.json', bare), env)
    expect(server.checks).toMatchObject([{ key: 'runbook site.yml' }])
    await server.close()
  })
})

describe('a merge request from a fork', () => {
  it('gets no secrets from GitLab, and its job does not fail for that', async () => {
    const env = environments.gitlab('http://127.0.0.1:9')
    const fork = { CI_MERGE_REQUEST_PROJECT_ID: '1', CI_MERGE_REQUEST_SOURCE_PROJECT_ID: '42' }
    expect(await run('comment', 'bare.json', { ...env, GITLAB_TOKEN: '', ...fork })).toBe(0)
  })
})

describe('GitLab', () => {
  it('gets the comment at the merge request, also from the pipeline of a fork, and no line that it could take for a command', async () => {
    const server = await standIn('gitlab')
    const fork = { CI_PROJECT_ID: '99', CI_MERGE_REQUEST_PROJECT_ID: '42' }
    const env = { ...environments.gitlab(server.url), ...fork }
    const [first] = plan.steps
    if (first === undefined) throw new Error('the sample has lost its steps')
    const content = 'a\n/merge\n/close now\n'
    const steps = [
      { ...first, kind: 'step.file' as const, run: [{ write: '/close', content, mode: '0644' }] },
    ]
    await run('comment', write('merge.json', bare, steps), env)
    expect(server.comments).toHaveLength(4)
    expect(server.comments[3]?.text).toContain('/merge')
    expect(server.comments[3]?.text).not.toMatch(/^\//m)
    await server.close()
  })
})

describe('GitHub', () => {
  it('counts the summary of a check in bytes', async () => {
    const server = await standIn('github')
    const [, start] = plan.steps
    if (start === undefined) throw new Error('the sample has lost its steps')
    const steps = Array.from({ length: 300 }, (_, i) => ({
      ...start,
      goal: [],
      id: `node@${i}`,
      title: `узел участник соединение ${'узел '.repeat(10)}${i}`,
    }))
    await run('check', write('cyrillic.json', bare, steps), environments.github(server.url))
    const [{ output } = { output: { summary: '' } }] = server.checks as { output: { summary: string } }[]
    expect(output.summary).toContain('узел')
    expect(Buffer.byteLength(output.summary)).toBeLessThan(65_536)
    await server.close()
  })

  it('gets the check of a merge queue, which has no comments', async () => {
    const server = await standIn('github')
    const queue = {
      GITHUB_EVENT_NAME: 'merge_group',
      GITHUB_REF: 'refs/heads/gh-readonly-queue/main/pr-7-aa',
    }
    const env = { ...environments.github(server.url), ...queue }
    expect(await run('comment', 'bare.json', env)).toBe(0)
    expect(await run('check', 'bare.json', env)).toBe(0)
    expect(server.comments).toHaveLength(3)
    expect(server.checks).toMatchObject([{ head_sha: sha }])
    await server.close()
  })
})

describe('Azure Pipelines', () => {
  it.each([
    ['GitHub', 'github', 'GITHUB_TOKEN', 'GITHUB_API_URL', 'o/r', ''],
    ['Bitbucket', 'bitbucket', 'BITBUCKET_TOKEN', 'BITBUCKET_API_URL', 'w/r', '/2.0'],
  ] as const)('writes to %s what it builds from there', async (provider, forge, token, api, name, path) => {
    const server = await standIn(forge)
    const env = {
      TF_BUILD: 'True',
      BUILD_REPOSITORY_PROVIDER: provider,
      BUILD_REPOSITORY_NAME: name,
      SYSTEM_PULLREQUEST_PULLREQUESTID: '123456789',
      SYSTEM_PULLREQUEST_PULLREQUESTNUMBER: '7',
      SYSTEM_PULLREQUEST_SOURCECOMMITID: sha,
      [token]: 't0ken',
      [api]: `${server.url}${path}`,
    }
    await run('comment', 'bare.json', env)
    await run('check', 'bare.json', env)
    expect(server.comments).toHaveLength(4)
    expect(server.checks).toHaveLength(1)
    expect(server.wrong).toEqual([])
    await server.close()
  })
})

describe('a proxy', () => {
  it('is the way to the forge where the environment names one', async () => {
    const server = await standIn('github')
    const env = environments.github('http://github.invalid')
    await run('comment', 'bare.json', { ...env, http_proxy: server.url })
    expect(server.comments).toHaveLength(4)
    const direct = {
      ...environments.github(server.url),
      http_proxy: 'http://127.0.0.1:9',
      no_proxy: '127.0.0.1',
    }
    await run('check', 'bare.json', direct)
    expect(server.checks).toHaveLength(1)
    await server.close()
  })

  it('that refuses is named as the reason, without its password', async () => {
    const proxy = createServer().on('connect', (_, socket) => socket.end('HTTP/1.1 407 No\r\n\r\n'))
    await new Promise<void>(resolve => proxy.listen(0, '127.0.0.1', resolve))
    const https_proxy = `http://me:geheim@127.0.0.1:${String((proxy.address() as AddressInfo).port)}`
    const failed = run('comment', 'bare.json', {
      ...environments.github('https://github.invalid'),
      https_proxy,
    })
    await expect(failed).rejects.toThrow(/Proxy response \(407\)/)
    await expect(failed).rejects.not.toThrow('geheim')
    proxy.close()
  })
})

describe('drift', () => {
  it('is what the base branch would change too', async () => {
    await run('summary', 'half.json', {}, { base: 'half.json' })
    expect(out).toMatch(/Drift not caused by this change \(2\)[^]*- `group.join@node-2`/)
  })
})

describe('the job summary', () => {
  it('is appended to, and annotations stand at the lines of the playbook', async () => {
    const path = join(folder, 'summary.md')
    expect(await run('summary', 'bare.json', { GITHUB_STEP_SUMMARY: path })).toBe(0)
    expect(readFileSync(path, 'utf8')).toMatch(/^### 🔴 runbook plan/)
    expect(out).toMatch(/^::warning file=site.yml,line=5,col=3,title=risk.irreversible::step 2 /m)
  })

  it('annotates the worst ten and counts the rest', async () => {
    const [, start] = plan.steps
    if (start === undefined) throw new Error('the sample has lost its steps')
    const steps = Array.from({ length: 14 }, (_, i) => ({ ...start, goal: [], id: `group.join@x${i}` }))
    write('risky.json', bare, steps)
    await run('summary', 'risky.json', { GITHUB_STEP_SUMMARY: join(folder, 'summary.md') })
    expect(out.match(/^::/gm)).toHaveLength(11)
    expect(out).toContain('4 more in the job summary')
  })
})

describe('strangers', () => {
  it('cannot apply by way of pull_request_target', () => {
    expect(() => refusePullRequestTargetJob({ GITHUB_EVENT_NAME: 'pull_request_target' })).toThrow(
      /never changes hosts/,
    )
    expect(() => refusePullRequestTargetJob({ GITHUB_EVENT_NAME: 'push' })).not.toThrow()
  })

  it.each(['look', 'change'] as const)('reach hosts there only to look: %s', may => {
    const { io } = captureIo('/', { env: { GITHUB_EVENT_NAME: 'pull_request_target' } })
    const ssh = { connectTimeoutSeconds: 1 }
    const reach = () =>
      connectRuntime({ hosts: {}, ssh, folder: '/', products: [], secret: () => '', may, io }).hosts
    if (may === 'look') expect(reach()).toEqual({})
    else expect(reach).toThrow(/never changes hosts in a pull_request_target job/)
  })

  it('are not believed: a tampered plan is refused', async () => {
    writeFileSync(
      join(folder, 'bad.json'),
      readFileSync(join(folder, 'bare.json'), 'utf8').replace('3.2', '3.3'),
    )
    await expect(run('comment', 'bad.json', {})).rejects.toMatchObject({ exit: 'refused' })
  })
})
