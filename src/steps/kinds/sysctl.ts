import { exit } from '../../os/exit.ts'
import type { InstantSimulator } from '../../os/scriptCall.ts'
import { requireStringArg } from '../../os/text.ts'
import { factQuery, type Fact } from '../../plan/fact.ts'
import { isPathMissing } from '../../plan/pathProbe.ts'
import type { SysctlSpec } from '../../playbook/steps.ts'
import { invalidValue, type KeyPath } from '../errors.ts'
import { draftWorldReadableFile } from './paths.ts'
import { getMutableSimulatedHostState, readSimulatedHostState } from './simulatedState.ts'
import { sysctlShellCheck } from './shellChecks.ts'
import {
  QUICK_STEP_TIMING,
  type StepKind,
  type StepDraft,
  listCheckedValues,
  type HostContext,
} from './stepKind.ts'

const toProcPath = (name: string): string => `/proc/sys/${name.replaceAll('.', '/')}`

/** The current value of a kernel parameter, with whitespace collapsed. */
export const sysctlFact: Fact<{ readonly value: string }> = {
  name: 'step.sysctl',
  about: 'The current value of the kernel parameter args {name}: null if there is none, or {value}.',
  scope: 'host',
  probe: args => ({ argv: ['cat', toProcPath(requireStringArg(args, 'name'))] }),
  shellCheck: sysctlShellCheck,
  parse(result) {
    if (result.code === 0) return { value: collapseBlanks(result.stdout) }
    return isPathMissing(result) ? null : undefined
  },
}

function draftSysctlStep(spec: SysctlSpec, { host, read }: HostContext, keyPath: KeyPath): StepDraft {
  const name = read.text(spec.name, [...keyPath, 'name'])
  if (!/^[a-z0-9_]+(\.[A-Za-z0-9_-]+)+$/.test(name))
    throw invalidValue(
      [...keyPath, 'name'],
      `'${name}' is not a valid kernel parameter name`,
      "write the name as sysctl prints it, such as 'vm.max_map_count'",
    )
  const value = collapseBlanks(
    typeof spec.value === 'number' ? String(spec.value) : read.text(spec.value, [...keyPath, 'value']),
  )
  if (!/^[^\r\n]+$/.test(value)) throw invalidValue([...keyPath, 'value'], `'${name}' needs a value`)
  // The file name must sort after 99-sysctl.conf, because sysctl files are applied in name order and the last one wins.
  const path = `/etc/sysctl.d/99-z-runbook-${name}.conf`
  const configFile = draftWorldReadableFile(path, `${name} = ${value}\n`, host)
  return {
    goal: [{ ...factQuery(sysctlFact, host, { name }), is: { value } }, ...configFile.goal],
    run: [...configFile.run, { exec: { argv: ['sysctl', '-q', '-p', path] }, timeoutSeconds: 30 }],
    ...QUICK_STEP_TIMING,
  }
}

function collapseBlanks(value: string): string {
  return value.trim().replaceAll(/[ \t]+/g, ' ')
}

const simulateSysctl: InstantSimulator = ({ argv }, host, simulation) => {
  const [program, ...words] = argv
  const last = words.at(-1) ?? ''
  if (program === 'cat' && last.startsWith('/proc/sys/')) {
    const name = last.slice('/proc/sys/'.length).replaceAll('/', '.')
    const value = readSimulatedHostState(simulation, host).sysctl[name]
    return value === undefined
      ? exit(1, '', `cat: ${last}: No such file or directory\n`)
      : exit(0, `${value}\n`)
  }
  if (program !== 'sysctl' || !words.includes('-p')) return undefined
  const content = simulation.hosts[host]?.files[last]?.content
  if (content === undefined)
    return exit(255, '', `sysctl: cannot open "${last}": No such file or directory\n`)
  for (const line of content.split('\n').filter(text => text !== '')) {
    const [name = '', value = ''] = line.split('=').map(text => text.trim())
    const { sysctl } = getMutableSimulatedHostState(simulation, host)
    if (sysctl[name] === undefined)
      return exit(255, '', `sysctl: cannot stat ${toProcPath(name)}: No such file or directory\n`)
    sysctl[name] = value
  }
  return exit(0)
}

export const sysctlKind: StepKind<SysctlSpec> = {
  title: 'Set a kernel parameter',
  does: 'Sets the kernel parameter now, and writes it to a file under /etc/sysctl.d so that it survives a reboot.',
  care: 'The change is not undone automatically: set the previous value yourself.',
  facts: [sysctlFact],
  draft: draftSysctlStep,
  touches: draft => ({ goalPaths: true, paths: listCheckedValues(draft, 'name').map(toProcPath) }),
  simulate: simulateSysctl,
}
