import { embedScript } from '../../embed/script.ts'
import { getOsState } from '../../os/bareHost.ts'
import { exit } from '../../os/exit.ts'
import { scriptOp, createScriptProbe, parseScriptCall, type InstantSimulator } from '../../os/scriptCall.ts'
import type { Fact } from '../../plan/fact.ts'
import type { Check, Op } from '../../plan/step.ts'
import type { SystemSpec } from '../../playbook/steps.ts'
import { invalidKeys, invalidValue, type KeyPath } from '../errors.ts'
import { draftWorldReadableFile } from './paths.ts'
import { getMutableSimulatedHostState, readSimulatedHostState } from './simulatedState.ts'
import { listCheckedValues, type StepKind, type StepDraft, type HostContext } from './stepKind.ts'

const CHECK_SCRIPT_NAME = 'runbook-step-system'
const SET_SCRIPT_NAME = 'runbook-step-system-set'

const CHECK_SCRIPT = embedScript('steps/kinds/systemCheck.sh')
const SET_SCRIPT = embedScript('steps/kinds/systemSet.sh')

export const systemFact: Fact<string> = {
  name: 'step.system',
  about:
    "Whether the host's setting args {name} (hostname, timezone, locale or module) equals args {value}: 'same', or else its current and boot-time values.",
  scope: 'host',
  probe: createScriptProbe(CHECK_SCRIPT, CHECK_SCRIPT_NAME, ['name', 'value']),
  parse: ({ code, stdout }) => (code === 0 && stdout.trim() !== '' ? stdout.trim() : undefined),
}

/** The valid pattern for each setting, and the hint that is shown for an invalid value. */
const SETTING_FORMATS = {
  hostname: [/^[a-zA-Z0-9]([a-zA-Z0-9.-]{0,62}[a-zA-Z0-9])?$/, "use letters, digits, - and ., as in 'web-1'"],
  timezone: [/^[A-Za-z][A-Za-z0-9_+-]*(\/[A-Za-z0-9_+-]+)*$/, "as in 'Europe/Berlin'"],
  locale: [/^(C|POSIX|[a-z]{2,3}(_[A-Z]{2})?)(\.[A-Za-z0-9-]+)?(@[a-z]+)?$/, "as in 'de_DE.UTF-8'"],
  module: [/^[A-Za-z0-9_-]+$/, "write the name as lsmod lists it, such as 'br_netfilter'"],
} as const

/** The paths that store or reflect each setting. */
const SETTING_PATHS: { readonly [setting: string]: readonly string[] } = {
  hostname: ['/etc/hostname', '/etc/machine-info', '/proc/sys/kernel/hostname'],
  timezone: ['/etc/localtime', '/etc/timezone'],
  locale: ['/etc/default/locale', '/etc/locale.conf', '/etc/locale.gen', '/usr/lib/locale'],
  module: ['/proc', '/sys', '/dev'],
}

function draftSystemStep(spec: SystemSpec, { host, read }: HostContext, keyPath: KeyPath): StepDraft {
  const goal: Check[] = []
  const run: Op[] = []
  const addGoal = (name: keyof typeof SETTING_FORMATS, given: string, here: KeyPath): string => {
    const [form, help] = SETTING_FORMATS[name]
    if (!form.test(given)) throw invalidValue(here, `'${given}' is no ${name}`, help)
    const value = name === 'module' ? given.replaceAll('-', '_') : given
    goal.push({ fact: systemFact.name, host, args: { name, value }, is: 'same' })
    return value
  }
  for (const name of ['hostname', 'timezone', 'locale'] as const) {
    const words = spec[name]
    if (words === undefined) continue
    const value = addGoal(name, read.text(words, [...keyPath, name]), [...keyPath, name])
    run.push(scriptOp(SET_SCRIPT, SET_SCRIPT_NAME, [name, value], 120))
  }
  const modules = read.list(spec.modules ?? [], [...keyPath, 'modules'])
  for (const [i, name] of modules.entries()) {
    const module = addGoal('module', name, [...keyPath, 'modules', i])
    const path = `/etc/modules-load.d/runbook-${module}.conf`
    const loadAtBoot = draftWorldReadableFile(path, `${module}\n`, host)
    goal.push(...loadAtBoot.goal)
    run.push({ exec: { argv: ['modprobe', module] }, timeoutSeconds: 30 }, ...loadAtBoot.run)
  }
  if (goal.length === 0)
    throw invalidKeys(
      keyPath,
      'the system step has no settings',
      "add 'hostname', 'timezone', 'locale' or 'modules'",
    )
  return { goal, run, withinSeconds: 5, takes: { p50Seconds: 1, p90Seconds: 20 } }
}

/** Simulates system settings. Every time zone, locale and module is available. */
const simulateSystemSettings: InstantSimulator = (line, host, simulation) => {
  const script = parseScriptCall(line)
  const [name = '', value = ''] = script?.args ?? []
  const { system = {} } = readSimulatedHostState(simulation, host)
  const key = name === 'module' ? `module ${value}` : name
  if (script?.name === CHECK_SCRIPT_NAME) {
    const now = name === 'hostname' ? getOsState(simulation, host).hostname : system[key]
    return exit(0, now === value ? 'same\n' : `${now ?? 'none'}\n`)
  }
  const isModule = line.argv[0] === 'modprobe'
  if (!isModule && script?.name !== SET_SCRIPT_NAME) return undefined
  if (name === 'hostname') getOsState(simulation, host).hostname = value
  const module = line.argv[1] ?? ''
  getMutableSimulatedHostState(simulation, host).system = {
    ...system,
    ...(isModule ? { [`module ${module}`]: module } : { [key]: value }),
  }
  return exit(0)
}

export const systemKind: StepKind<SystemSpec> = {
  title: 'Set host name, time zone, locale and kernel modules',
  does: 'Sets the host name, time zone, locale and kernel modules, so that they also survive a reboot. A missing locale is generated with locale-gen, if that is installed.',
  care: 'Services keep the old time zone and locale until they are restarted. /etc/hosts stays as it is: add a new host name with `line`. Support for Red Hat (/etc/locale.conf, language packs) is based on its documentation, and is untested.',
  facts: [systemFact],
  draft: draftSystemStep,
  touches: draft => ({
    goalPaths: true,
    paths: listCheckedValues(draft, 'name').flatMap(name => SETTING_PATHS[name] ?? []),
  }),
  simulate: simulateSystemSettings,
}
