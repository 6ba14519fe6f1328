import { mkdirSync, writeFileSync } from 'node:fs'
import { createHash } from 'node:crypto'
import { basename, dirname, join } from 'node:path'
import { stringify } from 'yaml'
import { nameCacheFolder } from './builds.ts'
import type { BenchHost, BenchHosts } from './hosts.ts'
import { bundle } from './machine.ts'
import { findAnsibleVersion, findMitogen, findVersion } from './peers.ts'
import { largeFile, type Task, type Workload } from './workloads.ts'

export interface Tool {
  readonly id: string
  /** Slow tools take minutes, so they run in the first round only, and the long workloads only on request. */
  readonly isSlow?: true
  /** For a tool that must be installed: returns its name and version, or undefined if it is missing. */
  readonly findVersion?: () => string | undefined
  /** Writes the tool's input files into the folder and returns the command line for one run. */
  readonly command: (workload: Workload, at: BenchHosts, directory: string) => readonly string[]
}

/** The id of the tool that all others are compared with. */
export const reference = 'ssh-batch'

const quote = (word: string): string => `'${word.replaceAll("'", `'\\''`)}'`

/** Converts a task into an idempotent shell command. */
export function taskToShell(task: Exclude<Task, { kind: 'copy' }>): string {
  if (task.kind === 'directory')
    return `[ "$(stat -c %F:%a ${task.path} 2>/dev/null)" = directory:${task.mode.slice(1)} ] || install -d -m ${task.mode} ${task.path}`
  if (task.kind === 'command')
    return task.creates === undefined ? task.shell : `[ -e ${task.creates} ] || { ${task.shell}; }`
  const sum = createHash('sha256').update(task.content).digest('hex')
  const { path, mode } = task
  return `{ echo '${sum}  ${path}' | sha256sum -c --status 2>/dev/null && [ "$(stat -c %a ${path})" = ${mode.slice(1)} ]; } || { printf %s ${quote(task.content)} > ${path}.new && chmod ${mode} ${path}.new && mv -f ${path}.new ${path}; }`
}

/** Returns the remote command and its input: either a script of all tasks, or the large file to upload. */
function remoteCommand(
  { tasks }: Workload,
  directory: string,
): { readonly remote: string; readonly input: string } {
  const [first] = tasks
  if (first?.kind === 'copy') {
    const { path: input, sha256 } = largeFile(dirname(directory))
    const { path, mode } = first
    const take = `cat > ${path}.new && echo '${sha256}  ${path}.new' | sha256sum -c --status && chmod ${mode} ${path}.new && mv -f ${path}.new ${path}`
    return { remote: take, input }
  }
  const input = join(directory, 'remote.sh')
  const lines = tasks.flatMap(task => (task.kind === 'copy' ? [] : [`${taskToShell(task)}\n`]))
  writeFileSync(input, `set -e\n${lines.join('')}`)
  return { remote: 'sh -s', input }
}

const hostsOf = (workload: Workload, at: BenchHosts): readonly BenchHost[] =>
  at.hosts.slice(0, workload.hosts)

export function sshConfig(at: Logins, directory: string): string {
  const path = join(directory, 'ssh_config')
  const lines = [
    'User root',
    `IdentityFile ${at.keyPath}`,
    'IdentitiesOnly yes',
    `UserKnownHostsFile ${at.knownHostsPath}`,
  ]
  writeFileSync(path, `Host *\n${[...lines, 'BatchMode yes'].map(line => `  ${line}\n`).join('')}`)
  return path
}

/** Returns a command that runs the script once per host, 50 at a time, and fails if any script fails. */
function runOnAllHosts(hosts: readonly BenchHost[], script: string): readonly string[] {
  const addresses = hosts.map(({ address }) => address).join('\n')
  return ['sh', '-c', `printf '%s\\n' ${quote(addresses)} | xargs -P 50 -I{} sh ${script} {}`]
}

export function createRunbookTool(id: string, program = bundle, nodeFlags: readonly string[] = []): Tool {
  return {
    id,
    command(workload, at, directory) {
      const file = join(directory, 'site.yml')
      const steps = workload.tasks.map((task, i) => {
        const name = `Step ${i + 1}`
        if (task.kind === 'directory')
          return { name, file: { path: task.path, state: 'directory', mode: task.mode } }
        if (task.kind === 'file')
          return { name, file: { path: task.path, mode: task.mode, content: task.content } }
        if (task.kind === 'copy')
          return {
            name,
            file: { path: task.path, mode: task.mode, source: largeFile(dirname(directory)).path },
          }
        const { shell, creates } = task
        return { name, command: { shell, ...(creates !== undefined && { creates }) } }
      })
      writeFileSync(
        file,
        stringify({
          runbook: 1,
          name: 'bench',
          ssh: { user: 'root', port: 22, identityFile: at.keyPath, knownHosts: [at.knownHostsPath] },
          hosts: Object.fromEntries(hostsOf(workload, at).map(({ name, address }) => [name, { address }])),
          steps,
        }),
      )
      return [
        ...['env', `XDG_CACHE_HOME=${nameCacheFolder(dirname(directory), program)}`],
        process.execPath,
        ...nodeFlags,
        program,
        'apply',
        file,
        '--yes',
        '--runs-dir',
        join(directory, 'runs'),
      ]
    },
  }
}

const sshBatch: Tool = {
  id: reference,
  command(workload, at, directory) {
    const { remote, input } = remoteCommand(workload, directory)
    const script = join(directory, 'batch.sh')
    writeFileSync(script, `exec ssh -F ${sshConfig(at, directory)} "$1" ${quote(remote)} < ${input}\n`)
    return runOnAllHosts(hostsOf(workload, at), script)
  },
}

const bareSsh2: Tool = {
  id: 'ssh2',
  command(workload, at, directory) {
    const { remote, input } = remoteCommand(workload, directory)
    const addresses = hostsOf(workload, at).map(({ address }) => address)
    return [process.execPath, join(import.meta.dirname, 'bare.mjs'), at.keyPath, input, remote, ...addresses]
  },
}

type Logins = Pick<BenchHosts, 'keyPath' | 'knownHostsPath'>

/** Writes the settings, inventory and play for Ansible, and returns its command line. */
export function prepareAnsible(
  id: 'ansible' | 'mitogen',
  play: object,
  hosts: readonly Pick<BenchHost, 'name' | 'address'>[],
  at: Logins,
  directory: string,
): readonly string[] {
  const sockets = join(directory, 'cp')
  mkdirSync(sockets, { recursive: true })
  const mitogen = id === 'mitogen' ? findMitogen() : undefined
  const config = [
    '[defaults]',
    `inventory = ${join(directory, 'inventory')}`,
    `local_tmp = ${join(directory, 'ansible-tmp')}`,
    'retry_files_enabled = False',
    'nocows = True',
    'forks = 50',
    ...(mitogen ? [`strategy_plugins = ${mitogen.plugins}`, 'strategy = mitogen_linear'] : []),
    '[ssh_connection]',
    `ssh_args = -F ${sshConfig(at, directory)} -o ControlMaster=auto -o ControlPersist=60s`,
    `control_path_dir = ${sockets}`,
    'pipelining = True',
  ]
  writeFileSync(join(directory, 'ansible.cfg'), `${config.join('\n')}\n`)
  const lines = hosts.map(({ name, address }) =>
    [
      ...[name, `ansible_host=${address}`, 'ansible_user=root', `ansible_ssh_private_key_file=${at.keyPath}`],
      ...[
        'ansible_python_interpreter=/usr/bin/python3',
        `ansible_ssh_common_args='-F ${sshConfig(at, directory)}'`,
      ],
    ].join(' '),
  )
  writeFileSync(join(directory, 'inventory'), `${lines.join('\n')}\n`)
  const book = join(directory, 'play.yml')
  writeFileSync(book, stringify([{ hosts: 'all', gather_facts: false, ...play }], { version: '1.1' }))
  const environment = [
    `ANSIBLE_CONFIG=${join(directory, 'ansible.cfg')}`,
    `HOME=${directory}`,
    'LC_ALL=C.UTF-8',
  ]
  return ['env', ...environment, 'ansible-playbook', book]
}

/** Ansible, tuned with pipelining and forks. */
function createAnsibleTool(id: 'ansible' | 'mitogen'): Tool {
  return {
    id,
    isSlow: true,
    findVersion: id === 'mitogen' ? () => findMitogen()?.version : findAnsibleVersion,
    command(workload, at, directory) {
      const tasks = workload.tasks.map(task => {
        if (task.kind === 'directory')
          return { file: { path: task.path, state: 'directory', mode: task.mode } }
        if (task.kind === 'file') return { copy: { dest: task.path, mode: task.mode, content: task.content } }
        if (task.kind === 'copy')
          return { copy: { dest: task.path, mode: task.mode, src: largeFile(dirname(directory)).path } }
        return { shell: task.shell, ...(task.creates !== undefined && { args: { creates: task.creates } }) }
      })
      return prepareAnsible(id, { tasks }, hostsOf(workload, at), at, directory)
    },
  }
}

/** Returns a local file with the content of a task. */
function writeSource(task: Extract<Task, { mode: string }>, directory: string): string {
  if (task.kind !== 'file') return largeFile(dirname(directory)).path
  const path = join(directory, basename(task.path))
  writeFileSync(path, task.content)
  return path
}

const spot: Tool = {
  id: 'spot',
  isSlow: true,
  findVersion: () => findVersion('Spot', 'spot'),
  command(workload, at, directory) {
    // Spot's `copy` compares times, and so rewrites a file that is right. It takes a script of several lines for a file to upload.
    const toCommand = (task: Task): object => {
      if (task.kind === 'copy') return { script: `chmod ${task.mode} ${task.path}` }
      if (task.kind !== 'file') return { script: taskToShell(task) }
      const print = `echo ${Buffer.from(task.content).toString('base64')} | base64 -d`
      return {
        script: `${print} | cmp -s - ${task.path} || ${print} | install -m ${task.mode} /dev/stdin ${task.path}`,
      }
    }
    const commands = workload.tasks.flatMap((task, i) => [
      ...(task.kind === 'copy'
        ? [{ name: `upload ${i}`, copy: { src: writeSource(task, directory), dst: task.path } }]
        : []),
      { name: `step ${i}`, ...toCommand(task) },
    ])
    const hosts = hostsOf(workload, at).map(({ address }) => ({ host: address, port: 22 }))
    const file = join(directory, 'spot.yml')
    const playbook = {
      user: 'root',
      ssh_key: at.keyPath,
      targets: { default: { hosts } },
      tasks: [{ name: 'bench', commands }],
    }
    writeFileSync(file, stringify(playbook, { lineWidth: 0 }))
    return ['spot', '--playbook', file, '--concurrent', '50']
  },
}

const pyinfra: Tool = {
  id: 'pyinfra',
  isSlow: true,
  findVersion: () => findVersion('pyinfra', 'pyinfra'),
  command(workload, at, directory) {
    const text = JSON.stringify
    const login = {
      ssh_user: 'root',
      ssh_key: at.keyPath,
      ssh_known_hosts_file: at.knownHostsPath,
      ssh_config_file: '/dev/null',
    }
    const hosts = hostsOf(workload, at).map(({ address }) => `(${text(address)}, ${text(login)})`)
    const toOperation = (task: Task): string => {
      if (task.kind === 'command') return `server.shell(commands=[${text(taskToShell(task))}])`
      const mode = text(task.mode.slice(1))
      if (task.kind === 'directory') return `files.directory(path=${text(task.path)}, mode=${mode})`
      return `files.put(src=${text(writeSource(task, directory))}, dest=${text(task.path)}, mode=${mode})`
    }
    const [inventory, deploy] = [join(directory, 'inventory.py'), join(directory, 'deploy.py')]
    writeFileSync(inventory, `hosts = [${hosts.join(', ')}]\n`)
    writeFileSync(
      deploy,
      ['from pyinfra.operations import files, server', ...workload.tasks.map(toOperation), ''].join('\n'),
    )
    return ['pyinfra', '--yes', '--parallel', '50', inventory, deploy]
  },
}

export const tools: readonly Tool[] = [
  createRunbookTool('runbook'),
  sshBatch,
  bareSsh2,
  createAnsibleTool('ansible'),
  createAnsibleTool('mitogen'),
  spot,
  pyinfra,
]
