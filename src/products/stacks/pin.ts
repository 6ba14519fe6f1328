// The constraint by which runbook holds a service on the node with its data. A swarm restarts no task whose node meets a new
// constraint (swarmkit's `IsTaskDirty`). The key is in capitals, which a swarm allows, so that it differs from the user's own.
import { PIN, type ServiceSpec } from './compose/spec.ts'

const NAMES_NODE = ' *node\\.(hostname|id) *=='

const listConstraints = ({ TaskTemplate }: ServiceSpec) => TaskTemplate.Placement?.Constraints ?? []

export function findPin(spec: ServiceSpec): string | undefined {
  return listConstraints(spec)
    .find(one => one.startsWith(PIN))
    ?.slice(PIN.length)
}

/** True if the user's own constraints name the node. Such a service gets no pin. */
export function namesNode(spec: ServiceSpec): boolean {
  return listConstraints(spec).some(one => new RegExp(`^${NAMES_NODE}`).test(one))
}

/** Does what the shell function `with_pin` does. */
export function withPin(spec: ServiceSpec, host: string | undefined): ServiceSpec {
  const own = listConstraints(spec).filter(one => !one.startsWith(PIN))
  const all = host && !namesNode(spec) ? [PIN + host, ...own] : own
  const { Constraints: _, ...others } = spec.TaskTemplate.Placement ?? {}
  const Placement = { ...others, ...(all.length > 0 && { Constraints: all }) }
  return { ...spec, TaskTemplate: { ...spec.TaskTemplate, Placement } }
}

/**
 * Shell functions that print a service's spec: `with_pin SPEC HOST` with that pin, or with none if HOST is empty, and
 * `keep_pin LIVE SPEC` with the pin of the live spec, if that has one. Go's decoder merges a repeated key into the earlier one.
 */
export const PINS = `with_pin() (
  bare=$(printf '%s\\n' "$1" | sed 's/,"${PIN}[^"]*"//g; s/"${PIN}[^"]*",\\{0,1\\}//')
  if [ -z "$2" ] || printf '%s\\n' "$bare" | grep -qE '"Constraints":\\[[^]]*"${NAMES_NODE}'; then
    printf '%s\\n' "$bare"
    exit
  fi
  case $bare in
  *'"Constraints":["'*) printf '%s\\n' "$bare" | sed "s/\\"Constraints\\":\\\\[/&\\"${PIN}$2\\",/" ;;
  *) printf '%s,"TaskTemplate":{"Placement":{"Constraints":["${PIN}%s"]}}}\\n' "\${bare%?}" "$2" ;;
  esac
)
keep_pin() {
  set -- "$(printf '%s\\n' "$1" | sed '/"${PIN}/!d; s/.*"${PIN}//; s/".*//')" "$2"
  if [ -n "$1" ]; then with_pin "$2" "$1"; else printf '%s\\n' "$2"; fi
}`
