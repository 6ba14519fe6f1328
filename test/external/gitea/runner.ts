// A runner for Gitea Actions. conda-forge has `act`, on which Gitea's own runner is built, but not that runner. So this takes
// Gitea's tasks by the runner's protocol, and gives each one's workflow, event and token to `act` in host mode.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { parse, stringify } from 'yaml'

interface Task {
  readonly id: string
  readonly workflowPayload: string
  readonly secrets?: { readonly [name: string]: string }
  readonly context: {
    readonly [
      name in 'event_name' | 'job' | 'ref' | 'sha' | 'repository' | 'server_url' | 'token' | 'run_number'
    ]: string
  } & { readonly event: object }
}

export interface Job {
  readonly name: string
  readonly event: string
  readonly run: string
  log: string
  result?: 'success' | 'failure' | 'skipped' | 'cancelled'
}

/** No action can be downloaded here, so an upload becomes a copy into this folder. */
function withoutActions(workflow: string, artifacts: string): string {
  const parsed = parse(workflow) as {
    jobs: Record<string, { steps: { if?: string | undefined; uses?: string; with?: { path: string } }[] }>
  }
  for (const job of Object.values(parsed.jobs))
    job.steps = job.steps.map(step =>
      step.uses ? { if: step.if, run: `cp ${step.with?.path} ${artifacts}` } : step,
    )
  return stringify(parsed)
}

/** Runs the tasks with the label `bastion`, several at a time, until `close`. */
export async function startRunner(url: string, registrationToken: string, env: NodeJS.ProcessEnv) {
  const folder = mkdtempSync(join(tmpdir(), 'runbook-runner-'))
  let login = {}
  async function call<Answer>(method: string, body: object): Promise<Answer> {
    const headers = { 'Content-Type': 'application/json', ...login }
    const response = await fetch(`${url}/api/actions/runner.v1.RunnerService/${method}`, {
      method: 'POST',
      headers,
      body: JSON.stringify(body),
    })
    if (!response.ok) throw new Error(`${method}: ${response.status} ${await response.text()}`)
    return (await response.json()) as Answer
  }
  const { runner } = await call<{ runner: { uuid: string; token: string } }>('Register', {
    name: 'bastion',
    token: registrationToken,
    labels: ['bastion'],
  })
  login = { 'x-runner-uuid': runner.uuid, 'x-runner-token': runner.token }
  const jobs: Job[] = []
  const stop = new AbortController()

  async function runTask({ id, workflowPayload, context, secrets }: Task): Promise<void> {
    const job: Job = { name: context.job, event: context.event_name, run: context.run_number, log: '' }
    jobs.push(job)
    const cwd = mkdtempSync(join(folder, 'task-'))
    writeFileSync(
      join(cwd, 'workflow.yml'),
      withoutActions(Buffer.from(workflowPayload, 'base64').toString(), folder),
    )
    writeFileSync(join(cwd, 'event.json'), JSON.stringify(context.event))
    const secretLines = Object.entries({ ...secrets, GITHUB_TOKEN: context.token }).map(
      ([name, value]) => `${name}=${JSON.stringify(value)}\n`,
    )
    writeFileSync(join(cwd, '.secrets'), secretLines.join(''))
    const variables = `GITEA_ACTIONS=true GITHUB_SERVER_URL=${context.server_url} GITHUB_REPOSITORY=${context.repository} GITHUB_REF=${context.ref} SHA_REF=${context.sha}`
    const flags = `-W workflow.yml -e event.json -P bastion=-self-hosted --no-cache-server --action-cache-path ${cwd}/cache`
    const argv = [
      context.event_name,
      ...flags.split(' '),
      ...variables.split(' ').flatMap(one => ['--env', one]),
    ]
    const act = spawn('act', argv, {
      cwd,
      env: { ...env, HOME: cwd, ACT_DISABLE_VERSION_CHECK: '1' },
      detached: true,
    })
    for (const stream of [act.stdout, act.stderr])
      stream.on('data', (chunk: Buffer) => (job.log += chunk.toString()))
    const closed = once(act, 'close')
    let isCancelled = false
    while (!(await Promise.race([closed, sleep(500)]))) {
      const { state } = await call<{ state: { result?: string } }>('UpdateTask', { state: { id } })
      isCancelled = state.result === 'RESULT_CANCELLED' || stop.signal.aborted
      if (isCancelled && act.pid !== undefined) process.kill(-act.pid, 'SIGKILL')
    }
    const ending = job.log.includes('Job succeeded') ? 'success' : act.exitCode === 0 ? 'skipped' : 'failure'
    const result = isCancelled ? 'cancelled' : ending
    const time = new Date().toISOString()
    await call('UpdateLog', {
      taskId: id,
      rows: job.log.split('\n').map(content => ({ time, content })),
      noMore: true,
    })
    await call('UpdateTask', { state: { id, result: `RESULT_${result.toUpperCase()}`, stoppedAt: time } })
    job.result = result
  }

  const running: Promise<void>[] = []
  const polling = (async () => {
    while (!stop.signal.aborted) {
      const { task } = await call<{ task?: Task }>('FetchTask', {})
      if (task) running.push(runTask(task))
      else await sleep(300)
    }
  })()
  return {
    jobs,
    artifacts: folder,
    async close(): Promise<void> {
      stop.abort()
      await polling
      await Promise.all(running)
      rmSync(folder, { recursive: true })
    },
  }
}
