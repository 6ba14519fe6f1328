import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { sleep, until } from './command.ts'
import { type LabHost, labDown } from './harness.ts'
import { powerOn } from './host.ts'
import { sampleImage } from './images.ts'
import { hostNamed } from './layout.ts'
import { whyNoLab } from './machine.ts'
import { stopAtFirstFailure } from './ordered.ts'
import { adminPassword, registryName } from './playbook.ts'
import { pullEverySecond, pushForPulls, tell } from './pulls.ts'
import { outputOf } from './run.ts'
import { raiseExample, type Site } from './shipped.ts'
import { dtr } from './vendor.ts'

const reason = await whyNoLab()
if (reason !== undefined) console.warn(`skipped: this machine cannot carry a lab: ${reason}`)

const example = 'dtr-ha.yml'
const image = `${registryName}/admin/pulled`
const login = `export DOCKER_CONFIG=/tmp/advice; docker login -u admin --password-stdin ${registryName} >/dev/null`
/** The operator stops following advice after so many commands. */
const MOST_COMMANDS = 14

/** The shipped cluster meets three accidents, and its operator types what `status` prints as `next:`. */
describe.skipIf(reason !== undefined)('an operator who follows the advice of status', () => {
  let site: Site
  let digests: string
  stopAtFirstFailure()
  const began = Date.now()
  const say = (text: string): void => {
    console.info(`${((Date.now() - began) / 1000).toFixed(0)} s: ${text}`)
  }

  /** Runs a printed command. There is no terminal, so the answer to its question is given by a flag. @returns the commands that it advises */
  async function type(command: string, repeats = 2): Promise<readonly string[]> {
    const [program, ...words] = command.split(' ')
    expect(program).toBe('runbook')
    const [verb = ''] = words
    const asksName = ['recover', 'restore'].includes(verb)
    const asks = (asksName || ['apply', 'backup'].includes(verb)) && !words.includes('--dry-run')
    const end = await site.run([...words, ...(!asks ? [] : asksName ? ['--yes-name', 'dtr-ha'] : ['--yes'])])
    const printed = `${end.out}\n${end.err}`
    say(`${command}: exit ${String(end.code)}; ${printed.match(/^dtr-ha: .*/gm)?.join('; ') ?? ''}`)
    // A cluster that is still coming up by itself may change between the plan and the lock.
    if (repeats > 0 && printed.includes('run the same command again')) return type(command, repeats - 1)
    if (verb !== 'status') outputOf(end)
    else if (end.code !== 0) console.info(printed.replaceAll(/^ok .*\n(?: {10}.*\n)*/gm, ''))
    // A healthy cluster is advised its overdue drills, which are no repair.
    if (verb === 'status' && end.code === 0 && !printed.includes('next: runbook plan')) return []
    return [...printed.matchAll(/^next: (?!runbook repair )(.*)$/gm)].map(([, next = '']) => next)
  }

  /** Types `status`, then always the first advice of the last command, until `isMended` or none is left. @returns what was typed besides `status` */
  async function followAdvice(isMended?: () => Promise<boolean>): Promise<readonly string[]> {
    // `--verbose` names the commands for doing it by hand.
    const status = `runbook status ${example} --verbose`
    const typed: string[] = []
    let command = status
    for (let count = 0; count < MOST_COMMANDS; count++) {
      const [next] = await type(command)
      if (command !== status) typed.push(command)
      if (command === status && (next === undefined || (await isMended?.()) === true)) return typed
      command = next === undefined || next === `runbook status ${example}` ? status : next
    }
    throw new Error(`the advice does not come to an end: ${typed.join('; ')}`)
  }

  /** Pulls both tags through the balancer. */
  async function pullDigests(): Promise<string> {
    const pull = `docker rmi -f ${image}:$tag >/dev/null 2>&1; docker pull ${image}:$tag | grep ^Digest || exit 1`
    return site.lab.host('w1').must(`${login} && for tag in 1 2; do ${pull}; done`, adminPassword)
  }

  async function expectAllBack(): Promise<void> {
    expect(await pullDigests()).toBe(digests)
    expect(await site.done('status', example, '--verbose')).toMatch(
      /client: pull +w1 .*the login[^]*client: push +w1 .*a test layer/,
    )
    expect(await site.done('apply', example, '--yes')).toMatch(/\b0 changes\b/)
  }

  async function startWithoutEngine(host: LabHost): Promise<void> {
    const { layout } = site.lab
    await powerOn(layout, hostNamed(layout, host.name))
    const answers = async () => ((await host.exec('true')).code === 0 ? true : undefined)
    await until(`sshd of ${host.name}`, 300_000, answers, 1000)
  }

  /** @param keptOff hosts whose engines do not start with them */
  async function cutPower(keptOff: readonly string[]): Promise<void> {
    const { lab } = site
    const hosts = lab.hosts.filter(({ name }) => name !== 'nfs')
    await Promise.all(
      keptOff.map(name => lab.host(name).must('systemctl disable docker docker.socket && sync')),
    )
    await Promise.all(hosts.map(host => host.kill()))
    await Promise.all(
      hosts.map(host => (keptOff.includes(host.name) ? startWithoutEngine(host) : host.start())),
    )
    say(`the power is back; engines are off on ${keptOff.join(', ') || 'no host'}`)
  }

  beforeAll(async () => {
    site = await raiseExample(example)
    site.set('backup', { to: { directory: 'backups' }, images: { copy: true } })
    say('the hosts are up')
  })
  afterAll(async () => {
    await labDown()
    site.discard()
  })

  test('installs the cluster, pushes two images, and is told to make a backup', async () => {
    await type(`runbook apply ${example}`)
    await pushForPulls(site.lab, 'w1')
    const second = `docker commit "$(docker create ${sampleImage} none)" ${image}:2 && docker push ${image}:2`
    await site.lab.host('w1').must(`${login} && ${second}`, adminPassword)
    digests = await pullDigests()
    expect(await followAdvice()).toContain(`runbook backup create ${example}`)
  })

  test('the manager that checks logins is off: they move, and no replica is rebuilt', async () => {
    const { lab } = site
    // A `reconfigure` by hand leaves DTR with one manager.
    const id = (await lab.host('d1').must("docker ps --filter name=dtr-nginx- --format '{{.Names}}'")).slice(
      -12,
    )
    expect((await dtr(lab, 'd1', `reconfigure --existing-replica-id ${id}`)).code).toBe(0)
    const canPull = (): Promise<boolean> => pullDigests().then(Boolean, () => false)
    const { pulls, done: typed } = await pullEverySecond(lab, 'w2', async () => {
      // The client logs in first.
      await sleep(15_000)
      await lab.host('m1').kill()
      // The other managers take a quarter of a minute to miss it.
      await sleep(20_000)
      return followAdvice(canPull)
    })
    say(tell('m1 was off', { ...pulls, failed: pulls.failed.map(line => line.slice(0, 40)) }))
    expect(typed.at(-1)).toBe(`runbook recover dtr-login-loss ${example} --without m1`)
    expect(await pullDigests()).toBe(digests)
    await lab.host('m1').start()
    await site.done('apply', example, '--yes')
    await expectAllBack()
  })

  test('all hosts lose power: apply with the playbook as it was brings everything back', async () => {
    await cutPower([])
    await type(`runbook apply ${example}`)
    await followAdvice()
    await expectAllBack()
  })

  test('all hosts lose power and no engine starts: apply with a changed playbook installs nothing anew', async () => {
    await cutPower(site.lab.hosts.map(({ name }) => name).filter(name => /^[mdw]/.test(name)))
    site.set('dtr.version', '2.7.8')
    site.set('accept', [{ code: 'RB0882', reason: 'backed up a few minutes ago' }])
    const refused = await site.run(['plan', example])
    expect(refused.err).toMatch(/RB1101[^]*d1 has DTR 2\.7\.6/)
    expect((await site.run(['status', example])).err).toContain(`next: runbook repair ${example}`)
    await site.done('apply', example, '--yes')
    // The new version cannot restore the old one's backup.
    expect((await followAdvice())[0]).toBe(`runbook backup create ${example}`)
    await expectAllBack()
    expect(await site.done('status', example, '--verbose')).toMatch(/^DTR +healthy +2\.7\.8/m)
  })
})
