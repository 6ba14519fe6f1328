import { stringify } from 'yaml'
import type { Playbook } from './generated/schema.gen.ts'

/** Serializes a loaded playbook as one self-contained YAML file, which needs no file from `extends` or `hostsFrom`. */
export function formatPlaybook({ runbook, name, hostsFrom: _, ...sections }: Playbook): string {
  // The `compat` option puts quotes around strings such as 'no' and '0644'. Unquoted, runbook would report them as ambiguous.
  const options = { compat: 'yaml-1.1', aliasDuplicateObjects: false, lineWidth: 0 }
  return stringify({ runbook, name, ...sections }, options)
}
