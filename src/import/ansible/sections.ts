import { stringifyValue } from './celValue.ts'
import type { VariableMap } from './samples.ts'
import type { Scope } from './scope.ts'

/**
 * Patterns that recognize Ansible tasks which a built-in playbook section could replace. For example, the `swarm:` section
 * replaces a task that runs `docker swarm init`. The first matching pattern is used.
 */
const TASK_PATTERN_BY_SECTION = {
  ucp: /\/ucp(?![\w/.-]).*\b(install|join|upgrade)\b/,
  dtr: /\/dtr(?![\w/.-]).*\b(install|join|reconfigure|upgrade)\b/,
  swarm: /\bdocker\b.*\b(swarm (init|join)|node (promote|update))\b|\bdocker_(swarm|swarm_info|node)"/,
  stacks: /\bdocker\b.*\b(stack (deploy|up)|service create)\b|\bdocker_(stack|swarm_service)"/,
  docker:
    /^(?=.*\b(apt|apt-get|dnf|package|yum|zypper)\b)(?!.*\b(absent|removed?|purge|config-manager)\b).*(?<![\w/-])docker(-ce|-ee|-engine|\.io)(?![\w/]|\.repo|-[a-z])|get\.docker\.com/,
}

export type Section = keyof typeof TASK_PATTERN_BY_SECTION

const UNKNOWN_VALUE = 'x'

export function findSectionThatReplacesTask(task: VariableMap, scope: Scope): Section | undefined {
  const taskText = flattenTaskToSearchableText(task, scope)
  const sections = Object.keys(TASK_PATTERN_BY_SECTION) as Section[]
  return sections.find(section => TASK_PATTERN_BY_SECTION[section].test(taskText))
}

function flattenTaskToSearchableText({ name, when, ...task }: VariableMap, scope: Scope): string {
  const { params, vars, store, defaults } = scope.fields
  const layers = [params, vars, ...store.inventory.values(), defaults]
  const expandVariables = (text: string): string =>
    text.replaceAll(/\{\{ *(\w+).*?\}\}/g, (_, variable: string) =>
      stringifyValue(layers.find(layer => Object.hasOwn(layer, variable))?.[variable] ?? UNKNOWN_VALUE),
    )
  const expandedTwoLevels = expandVariables(expandVariables(JSON.stringify(task)))
  return expandedTwoLevels.replaceAll(/\\[nt]|\s|","/g, ' ').replaceAll(/ +/g, ' ')
}

export function adviseReplacingTaskWithSection(section: Section): string {
  return section === 'stacks'
    ? "the section 'stacks:' deploys services from Compose files beside the playbook, shows in the plan which services will restart, and waits until they are healthy, as in stacks: { shop: { files: [compose.yml] } }; it needs 'swarm:' or 'ucp:'"
    : `the playbook's '${section}:' section can replace this task; it skips finished work and keeps the quorum`
}
