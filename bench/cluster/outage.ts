import { type Result, until } from '../../test/lab/command.ts'
import { awaitFirstPull, findLostImages, pushImages } from '../../test/lab/dtrClient.ts'
import type { Lab } from '../../test/lab/harness.ts'
import { describeOutage } from '../../test/lab/outage.ts'
import { say } from '../machine.ts'
import type { Timed } from '../results.ts'

const CLIENT = 'd3'

type Runbook = (...words: readonly string[]) => Promise<Result>

/**
 * Cuts the power of two of three managers, and recovers as advised.
 * Returns the time from `status` to the first pull, and prints where it went.
 */
export async function timeLostMajority(
  lab: Lab,
  directory: string,
  runbook: Runbook,
): Promise<Omit<Timed, 'round'>> {
  const client = lab.host(CLIENT)
  const pushed = await pushImages({ lab }, CLIENT, ['1'])
  await Promise.all(['m2', 'm3'].map(host => lab.host(host).kill()))
  await until('a swarm without a leader', 60_000, async () =>
    (await lab.host('m1').exec('docker node ls')).code === 0 ? undefined : true,
  )
  const beganMs = Date.now()
  const firstPull = awaitFirstPull(client, pushed)
  const wrongAdvice = await followAdvice(runbook)
  if (wrongAdvice !== undefined) return { seconds: 0, wrong: wrongAdvice }
  const { atMs, failedTries } = await firstPull
  say(`  ${describeOutage(directory, [beganMs, atMs])}`)
  const [lost] = await findLostImages(client, pushed)
  const wrong = failedTries > 0 ? lost : 'the client noticed no outage'
  return { seconds: (atMs - beganMs) / 1000, ...(wrong !== undefined && { wrong }) }
}

/** Types `status`, the dry run that it advises, and the recovery that this advises. Returns the problem, if any. */
async function followAdvice(runbook: Runbook): Promise<string | undefined> {
  let words = ['status', 'lab.yml']
  for (const flags of [[], ['--yes-name', 'lab']]) {
    const { out, err } = await runbook(...words)
    const advice = /^next: runbook (recover ucp-quorum-loss .*)$/m.exec(out + err)?.[1]
    if (advice === undefined) return `${words.join(' ')} advised no recovery: ${err.slice(-500)}`
    words = [...advice.split(' '), ...flags]
  }
  const { code, err } = await runbook(...words)
  return code === 0 ? undefined : `the recovery ended with ${code}: ${err.slice(-500)}`
}
