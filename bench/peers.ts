// Finds the other tools on the PATH.
import { spawnSync } from 'node:child_process'

export interface Mitogen {
  readonly version: string
  /** The folder that Ansible's setting `strategy_plugins` names. */
  readonly plugins: string
}

/** Returns a program's output, or undefined if the program is missing or fails. */
function readOutput(program: string, ...args: readonly string[]): string | undefined {
  const env = { ...process.env, LC_ALL: 'C.UTF-8' }
  const { status, stdout } = spawnSync(program, args, { encoding: 'utf8', env })
  return status === 0 ? stdout : undefined
}

/** Returns a program's name with its version, or undefined if the program does not run. */
export function findVersion(name: string, program: string): string | undefined {
  const version = readOutput(program, '--version')?.match(/\d+\.\d+[\w.-]*/)?.[0]
  return version && `${name} ${version}`
}

export const findAnsibleVersion = (): string | undefined => findVersion('ansible-core', 'ansible-playbook')

const LOCATE_MITOGEN = `import ansible_mitogen, mitogen
print(*mitogen.__version__, sep='.')
print(ansible_mitogen.__path__[0])`

let mitogen: Mitogen | undefined

/** Returns the Mitogen that the Python of `ansible-playbook` imports. */
export const findMitogen = (): Mitogen | undefined => (mitogen ??= locateMitogen())

function locateMitogen(): Mitogen | undefined {
  const about = readOutput('ansible-playbook', '--version') ?? ''
  const [, core, python] = /\[core (\S+)\][^]*python version = .* \((\/.+)\)$/m.exec(about) ?? []
  if (python === undefined) return undefined
  const [version, folder] = readOutput(python, '-c', LOCATE_MITOGEN)?.split('\n') ?? []
  if (folder === undefined) return undefined
  return { version: `Mitogen ${version} with ansible-core ${core}`, plugins: `${folder}/plugins/strategy` }
}
