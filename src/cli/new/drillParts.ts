// The YAML that all generated drills share.
import { formatInlineYaml } from '../../playbook/inlineYaml.ts'

/** Formats the first lines of a generated drill file, up to where its `objectives` key follows. */
export function formatDrillHead(name: string, titleYaml: string, cluster: string): string {
  return `drill: 1
name: ${formatInlineYaml(name)}
title: ${titleYaml}
cluster: ${formatInlineYaml(cluster)}

# TODO set your own limits for downtime (rto) and lost data (rpo)`
}

export function formatDrillPhasesOfFaultAndDetection(fault: object): string {
  return `  - fault:
      faults:
        - ${formatInlineYaml({ ...fault, undoAfter: '3h' })}
  - detect: { by: monitor, timeout: 5m }`
}

export function formatDrillPhaseToDeclareDisaster(questionToDrillLeadYaml: string): string {
  return `  - declare:
      prompt: ${questionToDrillLeadYaml}
      approve: [lead]
      pointOfNoReturn: true`
}
