import { mkdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { parse } from 'yaml'
import { changeArchive, downloadFromDebian13, offerPackages } from '../test/lab/archive.ts'
import { type Lab, labDown, labUp } from '../test/lab/harness.ts'
import { placeExample, type Site } from '../test/lab/shipped.ts'
import { describeBuild, listBuilds } from './builds.ts'
import { readHostCpuSeconds } from './look/look.ts'
import { root, say } from './machine.ts'
import { findMitogen } from './peers.ts'
import type { Section } from './results.ts'
import { measureCommand } from './runs.ts'
import { prepareAnsible } from './tools.ts'

const HOSTS = ['w1', 'w2', 'w3']
const EXAMPLES = ['people', 'sshd', 'rotation']
const PHASES = ['first run', 'nothing to do', 'plan'] as const

const SAVE = 'cp /etc/ssh/sshd_config /root/sshd_config'
const RESET = `for name in ann ben cleo; do userdel -r $name; done; groupdel ops; useradd eve
rm -rf /var/lib/runbook /etc/logrotate.d/app /etc/logrotate.d/jobs; cp /root/sshd_config /etc/ssh/sshd_config`
const VERIFY = `id -nG ann | grep -qw ops && [ "$(id -u cleo)" = 2003 ] && ! id eve && grep -q ssh-ed25519 ~ann/.ssh/authorized_keys &&
sshd -T | grep -qix 'x11forwarding no' && grep -q 'rotate 7' /etc/logrotate.d/jobs`

interface Playbook {
  readonly vars?: object
  readonly varsFiles?: readonly string[]
  readonly steps: readonly object[]
}

/** Joins the examples into the site's playbook. Returns their variables. */
function joinExamples(site: Site): object {
  const read = (name: string): unknown => parse(readFileSync(join(root, 'playbooks/everyday', name), 'utf8'))
  const examples = EXAMPLES.map(name => read(`${name}.yml`) as Playbook)
  const sources = examples.flatMap(({ vars, varsFiles = [] }) => [vars, ...varsFiles.map(read)])
  const vars = Object.assign({}, ...sources) as object
  const steps = examples.flatMap(example => example.steps)
  site.remove('varsFiles')
  site.set('vars', vars)
  site.set('steps', steps)
  for (const host of HOSTS.slice(1)) site.addHost(host)
  return vars
}

/** The same work in Ansible's terms. `groups` is one of its own variables, so those of the examples are below `site`. */
const describePlay = (site: Site, vars: object): object => ({
  vars: { site: vars },
  tasks: [
    { group: { name: '{{ item }}' }, loop: '{{ site.groups }}' },
    {
      user: {
        name: '{{ item.name }}',
        uid: '{{ item.uid }}',
        groups: '{{ item.groups | default([]) }}',
        append: true,
      },
      loop: '{{ site.users }}',
    },
    {
      // `authorized_key` is no part of ansible-core.
      lineinfile: {
        ...{ path: '~{{ item.0.name }}/.ssh/authorized_keys', line: '{{ item.1 }}' },
        ...{ create: true, owner: '{{ item.0.name }}', mode: '0600' },
      },
      loop: "{{ site.users | subelements('authorizedKeys', skip_missing=True) }}",
    },
    { user: { name: '{{ item }}', state: 'absent' }, loop: '{{ site.gone }}' },
    {
      blockinfile: {
        ...{ path: '/etc/ssh/sshd_config', insertbefore: 'BOF', validate: '/usr/sbin/sshd -t -f %s' },
        ...{ marker: '# {mark} {{ item.key }}', block: '{{ item.key }} {{ item.value }}' },
      },
      loop: '{{ site.sshd | dict2items }}',
      notify: 'reload',
    },
    { shell: "/usr/sbin/sshd -T | grep -qix 'passwordauthentication no'", changed_when: false },
    {
      template: {
        src: join(site.directory, 'templates/logrotate.liquid'),
        dest: '/etc/logrotate.d/{{ log.name }}',
      },
      loop: '{{ site.logs }}',
      loop_control: { loop_var: 'log' },
    },
  ],
  handlers: [{ name: 'reload', service: { name: 'ssh', state: 'reloaded' } }],
})

interface Side {
  readonly id: string
  readonly apply: readonly string[]
  readonly plan: readonly string[]
  /** Matches the output of a run that has found nothing to do. */
  readonly idle: RegExp
}

/** Ansible needs Python, which the lab's hosts lack. These are its packages, and those that it depends on. */
const PYTHON = `python3 python3-minimal libpython3-stdlib python3.13 python3.13-minimal libpython3.13-minimal libpython3.13-stdlib
libexpat1 libffi8 libncursesw6 libreadline8t64 libsqlite3-0 media-types netbase readline-common tzdata`

async function installPython({ hosts }: Lab): Promise<void> {
  await offerPackages(hosts, downloadFromDebian13(PYTHON.split(/\s/)))
  await Promise.all(hosts.map(host => changeArchive(host, '')))
  await Promise.all(hosts.map(host => host.must('apt-get install -qy --no-install-recommends python3')))
}

async function prepareMitogen(lab: Lab, play: object, directory: string): Promise<Side> {
  await installPython(lab)
  mkdirSync(directory)
  const apply = prepareAnsible('mitogen', play, lab.hosts, lab, directory)
  return {
    id: 'mitogen',
    apply,
    plan: [...apply, '--check', '--diff'],
    idle: /^(?![^]*changed=[1-9])[^]*changed=0/,
  }
}

interface EverydayOptions {
  readonly rounds: number
  readonly tools: readonly string[] | undefined
  readonly builds: readonly string[]
}

/** Times W7: accounts, settings of sshd and templates from the shipped examples, on hosts with systemd. */
export async function benchEveryday(
  directory: string,
  { rounds, tools, builds }: EverydayOptions,
): Promise<Section> {
  const isMitogenWanted = tools?.includes('mitogen') !== false
  const mitogen = isMitogenWanted ? findMitogen() : undefined
  if (isMitogenWanted && !mitogen) say('mitogen is left out: it is not installed')
  const versions = [...(mitogen ? [mitogen.version] : []), ...listBuilds(builds).slice(1).map(describeBuild)]
  const seconds = new Map<string, number[]>()
  const invalid: string[] = []
  await labDown()
  const lab = await labUp({ hosts: HOSTS, release: 'trixie', images: false })
  const site = await placeExample(lab, 'everyday/people.yml')
  const onAll = (script: string) => Promise.all(lab.hosts.map(host => host.exec(script)))
  const sumHostCpuSeconds = (): number => readHostCpuSeconds(lab).reduce((sum, one) => sum + one)
  const sides: Side[] = listBuilds(builds).map(({ program, id }, i) => {
    const runbook = ['env', '-C', site.directory, process.execPath, program]
    const [apply, plan] = [
      [...runbook, 'apply', site.file, '--yes'],
      [...runbook, 'plan', site.file],
    ]
    return { id: i === 0 ? 'runbook' : id, apply, plan, idle: /\b(0|no) changes\b/ }
  })
  try {
    const play = describePlay(site, joinExamples(site))
    if (mitogen) sides.push(await prepareMitogen(lab, play, join(directory, 'ansible')))
    await onAll(SAVE)
    const output = join(directory, 'output')
    for (let round = 0; round < rounds; round++)
      for (const { id, apply, plan, idle } of sides) {
        await onAll(RESET)
        for (const phase of PHASES) {
          const before = sumHostCpuSeconds()
          const cost = await measureCommand(phase === 'plan' ? plan : apply, output)
          const cpu = `CPU ${cost.cpuSeconds.toFixed(2)} s and ${(sumHostCpuSeconds() - before).toFixed(2)} s on hosts`
          say(`W7 ${id}, ${phase}: ${cost.seconds.toFixed(2)} s, ${cpu}`)
          const text = readFileSync(output, 'utf8')
          const isRight =
            phase === 'first run' ? (await onAll(VERIFY)).every(({ code }) => code === 0) : idle.test(text)
          if (cost.code === 0 && isRight) seconds.getOrInsert(`${id} ${phase}`, []).push(cost.seconds)
          else invalid.push(`W7, ${id}, ${phase}: ${text.slice(-800)}`)
        }
      }
  } finally {
    await labDown()
    site.discard()
  }
  return {
    heading: 'Everyday playbooks',
    about: `W7 is the time in seconds for ${EXAMPLES.map(name => `\`${name}.yml\``).join(', ')} on ${HOSTS.length} hosts of the lab.`,
    rows: PHASES.map(phase => ({
      title: `W7 ${phase}`,
      values: seconds.get(`runbook ${phase}`) ?? [],
      beside: sides.slice(1).map(({ id }) => [id, seconds.get(`${id} ${phase}`) ?? []]),
    })),
    ...(versions.length > 0 && { details: `${versions.join('; ')}.` }),
    invalid,
  }
}
