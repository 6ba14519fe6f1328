import { stringifyValue } from './celValue.ts'
import type { VariableMap } from './samples.ts'
import type { Scope } from './scope.ts'

/** The sections of a playbook, each with the signs of a task that does its work by hand. The first that fits counts. */
const SECTIONS = {
  ucp: /\/ucp(?![\w/.-]).*\b(install|join|upgrade)\b/,
  dtr: /\/dtr(?![\w/.-]).*\b(install|join|reconfigure|upgrade)\b/,
  swarm: /\bdocker\b.*\b(swarm (init|join)|node (promote|update))\b|\bdocker_(swarm|swarm_info|node)"/,
  stacks: /\bdocker\b.*\b(stack (deploy|up)|service create)\b|\bdocker_(stack|swarm_service)"/,
  docker:
    /^(?=.*\b(apt|apt-get|dnf|package|yum|zypper)\b)(?!.*\b(absent|removed?|purge|config-manager)\b).*(?<![\w/-])docker(-ce|-ee|-engine|\.io)(?![\w/]|\.repo|-[a-z])|get\.docker\.com/,
}

export type Section = keyof typeof SECTIONS

/** Returns the section of a playbook that does what this task does, also if the task cannot be converted. */
export function findSection({ name, when, ...task }: VariableMap, { fields }: Scope): Section | undefined {
  const layers = [fields.params, fields.vars, ...fields.store.inventory.values(), fields.defaults]
  const fill = (text: string): string =>
    text.replaceAll(/\{\{ *(\w+).*?\}\}/g, (_, variable: string) =>
      stringifyValue(layers.find(layer => Object.hasOwn(layer, variable))?.[variable] ?? 'x'),
    )
  const text = fill(fill(JSON.stringify(task)))
    .replaceAll(/\\[nt]|\s|","/g, ' ')
    .replaceAll(/ +/g, ' ')
  return (Object.keys(SECTIONS) as Section[]).find(section => SECTIONS[section].test(text))
}

export function describeSection(section: Section): string {
  return section === 'stacks'
    ? "the section 'stacks:' deploys services from Compose files beside the playbook, shows in the plan which restart, and waits until they are healthy, as in stacks: { shop: { files: [compose.yml] } }; it needs 'swarm:' or 'ucp:'"
    : `the section '${section}:' does this, and knows when it is done and how to keep the quorum`
}
