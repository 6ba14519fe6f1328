import { quote } from '../../../src/plan/quote.ts'
import type { Json } from '../../../src/plan/step.ts'
import type { Draw } from './draw.ts'
import { type Arguments, type Case, FILE, FOLDER, type Subject } from './subject.ts'

const FILE_NAMES = ['f g', "f'g", 'f"g', 'f`id`', '-f', 'fé', 'f*', 'f\\g', 'f;g', 'f[1]', 'f#', 'f%s']

/** Varies how a case is written: the path `f` may get an awkward name, and arguments may come from variables. */
export function disguiseCase(
  plain: Case,
  subject: Subject,
  draw: Draw,
): Case & { readonly fileName: string } {
  const fileName = subject.renamesFile && draw.chance(20) ? draw.pick(...FILE_NAMES) : 'f'
  const renamed = fileName === 'f' ? plain : renameFile(plain, fileName)
  // Of a newer Ansible, only the modules run: its executor, which would fill in the variables, has another interface.
  const usesVariables = subject.machine?.newerPackages === undefined && draw.chance(15)
  return { ...(usesVariables ? moveArgumentsToVariables(renamed, draw) : renamed), fileName }
}

function renameFile({ setup, tasks, ...rest }: Case, name: string): Case {
  const path = JSON.stringify(`${FOLDER}/${name}`).slice(1, -1)
  return {
    ...rest,
    setup: [...setup, `if [ -e f ] || [ -L f ]; then mv -- f ${quote(name)}; fi`],
    tasks: JSON.parse(JSON.stringify(tasks).replaceAll(FILE, () => path)) as Arguments[],
  }
}

function moveArgumentsToVariables(plain: Case, draw: Draw): Case {
  const [task = {}, ...others] = plain.tasks
  const [module = '', args] = Object.entries(task)[0] ?? []
  if (typeof args !== 'object' || Array.isArray(args) || module === 'assert') return plain
  const vars: { [name: string]: Json } = { ...plain.vars }
  const moved = Object.entries(args as Arguments).map(([key, value], i) => {
    if (key.startsWith('_') || JSON.stringify(value).includes('{{') || draw.chance(40))
      return [key, value] as const
    vars[`value_${i}`] = value
    return [key, `{{ value_${i} }}`] as const
  })
  return { ...plain, vars, tasks: [{ ...task, [module]: Object.fromEntries(moved) }, ...others] }
}
