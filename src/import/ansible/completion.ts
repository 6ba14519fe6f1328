import type { Remark } from '../../playbook/draft.ts'
import type { CustomStep, Playbook } from '../../playbook/generated/schema.gen.ts'
import type { ImportReport } from './report.ts'
import { listAllSteps, STEP_LISTS } from './task.ts'
import type { PlaybookVariables } from './variables.ts'

/** Adds the converted steps to the playbook, with the variables and facts they use. Also returns TODO notes for the user. */
export function completePlaybook(
  base: Playbook,
  draftedSteps: readonly CustomStep[],
  store: PlaybookVariables,
  report: ImportReport,
  templates: readonly string[],
): { readonly playbook: Playbook; readonly remarks: Remark[] } {
  const facts = store.facts.selectUsed(draftedSteps, [
    ...templates,
    JSON.stringify(store.selectUsed([JSON.stringify(draftedSteps), ...templates])),
  ])
  const steps = flattenUnnamedGroups(draftedSteps)
  const vars = store.selectUsed([JSON.stringify([steps, facts]), ...templates])
  const unsetNames = Object.keys(vars).filter(name => vars[name] === null)
  const secrets = [JSON.stringify([steps, vars, base.hosts, base.roles]), ...templates]
    .flatMap(text => [...text.matchAll(/secret\(\\?"env:(\w+)/g)].map(([, name]) => name))
    .filter(name => !store.sopsFiles.values().some(({ variables }) => variables.has(`secret("env:${name}")`)))
  const remarks: Remark[] = []
  const addTodo = (text: string, path = ['steps']): void => void remarks.push({ path, text, todo: true })
  const { sections } = report
  const usedSections = (['ucp', 'dtr', 'swarm', 'stacks'] as const).filter(section => sections.has(section))
  const manager = base.hosts[sections.get('swarm') ?? sections.get('ucp') ?? sections.get('stacks') ?? '']
  if (usedSections.length > 0)
    addTodo(
      `the playbook's ${usedSections.map(section => `'${section}:'`).join(', ')} can replace these tasks, and also handle upgrades and recovery. For a running cluster, \`runbook init --from ssh://${manager?.address ?? 'MANAGER'} --out cluster.yml\` writes these sections; for a new cluster, use \`runbook new\`. Then add your stacks and the remaining steps`,
    )
  const hasTags = listAllSteps(steps).some(({ tags }) => tags !== undefined)
  const setsValues = report.entries.some(({ text }) => text === 'vars' || text === 'facts')
  if (hasTags && setsValues)
    addTodo(
      'values from set_fact, include_vars and read-only commands are always set, whichever tags you select',
    )
  for (const name of unsetNames)
    addTodo(`this variable is never set: set it here, or pass --set ${name}=…`, ['vars', name])
  if (secrets.length > 0)
    addTodo(`secrets are read from the environment: ${[...new Set(secrets)].join(', ')}`)
  if (store.namesTreatedAsSecret.size > 0)
    addTodo(
      `an encrypted file may set ${[...store.namesTreatedAsSecret].join(', ')}, so unencrypted values are ignored; to list the variables that the file really sets, import again with e.g. --vault-vars 'vault_*,db_password'`,
    )
  for (const [text, names] of report.differences)
    remarks.push({ path: ['steps'], text: `${text}: ${names.join(', ')}`, todo: true, isReported: true })
  remarks.push(...listTodosForUntranslatedTasks(steps, ['steps'], report))
  // An undeclared `vars.NAME` makes the whole playbook invalid, even in a step that never runs.
  // So write optional variables as `vars.?NAME.value()`, which fails only when it is evaluated.
  const mayBeUndeclared = [...store.unsetVariables.keys(), ...store.undeclaredNames]
  const optional = new Set(mayBeUndeclared.filter(name => !unsetNames.includes(name)))
  const readOptional = <T>(value: T): T =>
    JSON.parse(
      JSON.stringify(value).replaceAll(/(?<!has\(|\.)\bvars\.(\w+)/g, (whole, name: string) =>
        optional.has(name) ? `vars.?${name}.value()` : whole,
      ),
    ) as T
  const playbook = {
    ...base,
    ...(Object.keys(vars).length > 0 && { vars }),
    ...(Object.keys(facts).length > 0 && { facts: readOptional(facts) }),
    steps: readOptional(steps),
  } as Playbook
  return { playbook, remarks }
}

function flattenUnnamedGroups(steps: readonly CustomStep[]): readonly CustomStep[] {
  return steps.flatMap(step => {
    if (step.steps === undefined) return [step]
    const { steps: _, rescue: __, always: ___, ...settings } = step
    const lists = STEP_LISTS.map(key => [key, flattenUnnamedGroups(step[key] ?? [])] as const)
    const nonEmptyLists = Object.fromEntries(lists.filter(([, list]) => list.length > 0))
    const { steps: body = [], always: cleanup = [] } = nonEmptyLists
    if (body.length === 0) return cleanup
    const isMereWrapper = step.name === undefined
    return isMereWrapper ? body : [{ ...settings, ...nonEmptyLists }]
  })
}

function listTodosForUntranslatedTasks(
  steps: readonly CustomStep[],
  path: Remark['path'],
  report: ImportReport,
): readonly Remark[] {
  return steps.flatMap((step, i): readonly Remark[] => {
    const untranslatedTask = report.placeholders.get(step)
    if (untranslatedTask === undefined)
      return STEP_LISTS.flatMap(key =>
        listTodosForUntranslatedTasks(step[key] ?? [], [...path, i, key], report),
      )
    const { why, original } = untranslatedTask
    return [{ path: [...path, i], text: `not translated: ${why}`, original, todo: true, isReported: true }]
  })
}
