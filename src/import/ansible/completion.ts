import type { Remark } from '../../playbook/draft.ts'
import type { OwnStep, Playbook } from '../../playbook/generated/schema.gen.ts'
import type { ImportReport } from './report.ts'
import type { PlaybookVariables } from './variables.ts'

/** Adds the converted steps to the playbook, with the variables and facts they use. Also returns TODO notes for the user. */
export function completePlaybook(
  base: Playbook,
  steps: readonly OwnStep[],
  store: PlaybookVariables,
  report: ImportReport,
  templates: readonly string[],
): { readonly playbook: Playbook; readonly remarks: Remark[] } {
  const facts = store.facts.selectUsed(steps, [
    ...templates,
    JSON.stringify(store.selectUsed([JSON.stringify(steps), ...templates])),
  ])
  const vars = store.selectUsed([JSON.stringify([steps, facts]), ...templates])
  const todo = (path: Remark['path'], text: string): Remark => ({ path, text, todo: true })
  const asked = Object.keys(vars).filter(name => vars[name] === null)
  const secrets = [JSON.stringify([steps, vars]), ...templates].flatMap(text =>
    [...text.matchAll(/secret\(\\?"env:(\w+)/g)].map(([, name]) => name),
  )
  const remarks = [
    ...asked.map(name =>
      todo(['vars', name], `nobody sets it: write it here, or give it with --set ${name}=…`),
    ),
    ...(secrets.length > 0
      ? [todo(['steps'], `secrets are read from the environment: ${[...new Set(secrets)].join(', ')}`)]
      : []),
    ...(store.overridable.size > 0
      ? [
          todo(
            ['steps'],
            `an encrypted file may set ${[...store.overridable].join(', ')}, so no readable value is used in its place; if it sets only some variables, import again and name them, as in --vault-vars 'vault_*,db_password'`,
          ),
        ]
      : []),
    ...[...report.differences].map(([text, names]) => todo(['steps'], `${text}: ${names.join(', ')}`)),
    ...listTodosForUntranslatedTasks(steps, ['steps'], report),
  ]
  // A playbook that mentions an undeclared `vars.NAME` fails to load, even if that expression is never evaluated.
  // So write optional variables as `vars.?NAME.value()`, which fails only when it is evaluated.
  const optional = new Set([...store.undefined.keys()].filter(name => !asked.includes(name)))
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

function listTodosForUntranslatedTasks(
  steps: readonly OwnStep[],
  path: Remark['path'],
  report: ImportReport,
): readonly Remark[] {
  return steps.flatMap((step, i): readonly Remark[] => {
    const untranslatedTask = report.placeholders.get(step)
    if (untranslatedTask === undefined)
      return listTodosForUntranslatedTasks(step.steps ?? [], [...path, i, 'steps'], report)
    return [
      {
        path: [...path, i],
        text: `not translated: ${untranslatedTask.why}`,
        original: untranslatedTask.original,
        todo: true,
      },
    ]
  })
}
