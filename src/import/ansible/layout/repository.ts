/**
 * Splits the converted playbooks into files the way an Ansible repository does, with one file per inventory, role and playbook.
 * Nothing is written to disk here.
 */
import { getOwn } from '../../../plan/collections.ts'
import type { Remark } from '../../../playbook/draft.ts'
import type { CustomStep, Playbook } from '../../../playbook/generated/schema.gen.ts'
import type { ImportedPlays } from '../convert/plays.ts'
import type { SourceLocation } from '../source.ts'
import { createStepRefusingPlanIf, STEP_LISTS } from '../task.ts'
import { areEqual, type Converted } from './converted.ts'
import {
  type ConvertedForInventory,
  type InventoryAdditions,
  moveDifferingVariables,
  selectAdditions,
  unifyConversions,
} from './environments.ts'
import { extractRoles, SharedFiles, type StepsDocument } from './roleFiles.ts'
import { readSecretsFromVariables } from './sopsFiles.ts'
import type { SopsFile } from '../vaultFiles.ts'

/** One playbook, converted for one inventory. */
export interface PlaybookConversion {
  readonly plays: ImportedPlays
  /** The name of the inventory. Absent if the import generated example hosts, which are written into the playbook file itself. */
  readonly inventory: string | undefined
  readonly sopsFiles: readonly SopsFile[]
}

export interface LaidOutFile {
  readonly kind: 'playbook' | 'inventory' | 'steps'
  readonly content: object
  readonly remarks: readonly Remark[]
  /** Maps each step name to the position of the Ansible task that the step came from. */
  readonly origins?: ReadonlyMap<string, SourceLocation>
  /** For a playbook that does not list its own hosts: the paths of the inventory files to run it with. */
  readonly inventories?: readonly string[]
}

export interface Layout {
  /** The files to write, keyed by their paths relative to the folder of the generated playbooks. */
  readonly files: ReadonlyMap<string, LaidOutFile>
  readonly templates: ReadonlyMap<string, string>
}

/** The variable that identifies an inventory. A playbook that works with just one inventory checks it before running. */
const INVENTORY_NAME = 'imported_inventory'

/**
 * Splits converted playbooks into playbook, inventory and role files.
 * @param playbooks maps each output file name to the playbook's conversions, one per inventory. Every list must have the
 *   inventories in the same order.
 */
export function layOutRepository(playbooks: ReadonlyMap<string, readonly PlaybookConversion[]>): Layout {
  const [shared, additions] = [new SharedFiles(), new Map() as InventoryAdditions]
  const files = new Map<string, LaidOutFile>()
  const sources: ImportedPlays[] = []
  const inventories = new Map<string, { content: Playbook; remarks: Remark[]; index: number }>()
  /**
   * Registers an inventory file and returns its path. Playbooks in different folders may see different `group_vars`, so one
   * Ansible inventory can produce several files, which are then numbered.
   */
  const addInventory = (
    name: string,
    content: Playbook,
    remarks: readonly Remark[],
    index: number,
  ): string => {
    for (let i = 1; ; i++) {
      const path = `${name}${i === 1 ? '' : `-${i}`}.inventory.yml`
      const known = inventories.getOrInsert(path, { content, remarks: [], index })
      if (!areEqual([known.content, content])) continue
      known.remarks.push(...remarks.filter(({ text }) => !known.remarks.some(one => one.text === text)))
      return path
    }
  }
  const addPlaybook = (file: string, converted: Converted, parts: readonly Part[], note?: string): void => {
    const [first] = parts
    if (first === undefined) return
    const { plays, hosts, playbookKeys, hasOwnHosts, inventory: name = '' } = first
    shared.source = sources.push(plays) - 1
    const inventoryValues = [parts.map(part => part.hosts), [...additions.values()]]
    const document = extractRoles(converted, plays.knowledge, inventoryValues, shared)
    const steps = [
      ...(note === undefined || hasOwnHosts ? [] : [createInventoryGuard(name)]),
      ...document.steps,
    ]
    const vars = { ...(hasOwnHosts && hosts.vars), ...document.vars }
    const content = {
      runbook: 1,
      ...(hasOwnHosts && hosts),
      ...playbookKeys,
      ...toSections({ ...document, vars, steps }),
    }
    const { ofSteps, ofHosts, others } = sortRemarks(plays, vars)
    const remarks: Remark[] = [
      ...(hasOwnHosts ? ofHosts : []),
      ...others,
      ...placeRemarks(steps, document, ofSteps),
    ]
    if (note !== undefined) remarks.push({ path: ['steps'], text: note, todo: true })
    const paths = hasOwnHosts
      ? []
      : parts.map(part =>
          addInventory(part.inventory ?? '', part.hosts, sortRemarks(part.plays, vars).ofHosts, part.index),
        )
    files.set(file, {
      kind: 'playbook',
      content,
      remarks,
      origins: mapOrigins(document, plays),
      inventories: paths,
    })
  }
  for (const [path, conversions] of playbooks) {
    const parts = conversions.map(separateInventory)
    const nameFor = ({ inventory }: Part): string =>
      parts.length === 1 ? path : `${path.replace(/\.ya?ml$/, '')}.${inventory}.yml`
    if (parts.every(part => part.hasOwnHosts)) {
      for (const part of parts) addPlaybook(nameFor(part), part.converted, [part])
      continue
    }
    const hasLocalPart = parts.some(part => part.hasOwnHosts)
    const whole = parts.map(part => part.converted)
    const converted = hasLocalPart ? whole : moveDifferingVariables(whole, additions)
    const haveSameKeys = !hasLocalPart && areEqual(parts.map(part => part.playbookKeys))
    const unified = haveSameKeys
      ? unifyConversions(
          converted,
          additions,
          parts.map(part => Object.keys(part.hosts.hosts)),
        )
      : { difference: 'the SSH login or a vault file' }
    if (!('difference' in unified)) {
      addPlaybook(path, unified, parts)
      continue
    }
    additions.set(
      INVENTORY_NAME,
      parts.map(({ inventory }) => inventory),
    )
    const note = `${unified.difference} depends on the inventory's hosts or values, so each inventory gets its own playbook`
    for (const part of parts)
      addPlaybook(nameFor(part), converted[part.index] ?? part.converted, [part], note)
  }
  for (const [path, { content, remarks, index }] of inventories) {
    const { runbook: _, name: __, steps: ___, ...sections } = content
    const vars = { ...content.vars, ...selectAdditions(additions, index) }
    files.set(path, {
      kind: 'inventory',
      content: { inventory: 1, ...sections, ...(Object.keys(vars).length > 0 && { vars }) },
      remarks,
    })
  }
  for (const [path, document] of shared.stepFiles) {
    const plays = sources[document.source]
    if (plays === undefined) continue
    const remarks = placeRemarks(document.steps, document, sortRemarks(plays, {}).ofSteps)
    files.set(path, {
      kind: 'steps',
      content: toSections(document),
      remarks,
      origins: mapOrigins(document, plays),
    })
  }
  return { files, templates: shared.templates }
}

function createInventoryGuard(inventory: string): CustomStep {
  const message = `"this playbook was converted for the inventory ${inventory}"`
  const isOther = `vars.${INVENTORY_NAME} != ${JSON.stringify(inventory)}`
  return { name: 'Right inventory', tags: ['always'], ...createStepRefusingPlanIf(isOther, message) }
}

function toSections({ vars, facts, steps }: Omit<Converted, 'templates'>): object {
  return {
    ...(Object.keys(vars).length > 0 && { vars }),
    ...(Object.keys(facts).length > 0 && { facts }),
    steps,
  }
}

type Part = ReturnType<typeof separateInventory>

/** Separates a converted playbook from its inventory. Also rewrites their secrets to come from SOPS files. */
function separateInventory({ plays, inventory, sopsFiles }: PlaybookConversion, index: number) {
  // Example hosts and localhost belong to no inventory file, so they stay in the playbook file.
  const hasOwnHosts = inventory === undefined || plays.hasLocalHost
  const sections = [
    plays.inventory,
    ...Object.values(plays.inventory.roles ?? {}),
    ...Object.values(plays.inventory.hosts),
  ]
  const listed = new Set(sections.flatMap(({ varsFiles = [] }) => varsFiles))
  const plainNames = new Set(sections.flatMap(({ vars = {} }) => Object.keys(vars)))
  // Secrets come from environment variables if their SOPS file shares a variable name with the inventory or another vault.
  // Ansible would let the vault win for just one play, and runbook's `varsFiles` cannot express that.
  const hasRival = (file: SopsFile): boolean =>
    file.names.some(
      name => plainNames.has(name) || sopsFiles.some(one => one !== file && one.names.includes(name)),
    )
  const ofPlays = sopsFiles.filter(file => !listed.has(file.path))
  const rivals = new Set(ofPlays.filter(hasRival).flatMap(file => [...file.variables.keys()]))
  const variables = new Map(
    sopsFiles.flatMap(file => [...file.variables]).filter(([secret]) => !rivals.has(secret)),
  )
  const secretNames = new Set(sopsFiles.flatMap(file => file.names))
  const { name, ssh, steps = [], vars = {}, facts = {} } = plays.draft.playbook
  const isOwn = ([key]: readonly [string, unknown]): boolean =>
    getOwn(plays.inventory.vars ?? {}, key) === undefined
  const own = {
    steps,
    vars: Object.fromEntries(Object.entries(vars).filter(isOwn)),
    facts,
    templates: Object.fromEntries(plays.templates),
  }
  const converted: ConvertedForInventory = {
    ...readSecretsFromVariables(own as Converted, variables),
    inventoryNames: plainNames.union(secretNames),
  }
  const playbookKeys = {
    name,
    ...(ssh !== plays.inventory.ssh && { ssh }),
    ...(ofPlays.length > 0 && {
      varsFiles: [
        ...(hasOwnHosts ? (plays.inventory.varsFiles ?? []) : []),
        ...ofPlays.map(file => file.path),
      ],
    }),
  }
  const hosts = readSecretsFromVariables(plays.inventory, variables)
  return { plays, inventory, index, hasOwnHosts, converted, hosts, playbookKeys }
}

/** Groups the import's notes for the user by their subject: a step (keyed by step name), the inventory, or anything else. */
function sortRemarks({ draft }: ImportedPlays, playbookVars: object) {
  const [ofSteps, ofHosts, others] = [new Map<string, Remark[]>(), [] as Remark[], [] as Remark[]]
  for (const remark of draft.remarks) {
    const [section, key] = remark.path
    if (section === 'steps' && key !== undefined) {
      const step = remark.path.reduce<unknown>(
        (node, one) => (node as Record<string, unknown>)[one],
        draft.playbook,
      )
      ofSteps.getOrInsert((step as CustomStep).name ?? '', []).push(remark)
    } else if (section === 'steps' || (section === 'vars' && Object.hasOwn(playbookVars, key ?? '')))
      others.push(remark)
    else ofHosts.push(remark)
  }
  return { ofSteps, ofHosts, others }
}

function placeRemarks(
  steps: readonly CustomStep[],
  document: StepsDocument,
  remarks: ReadonlyMap<string, readonly Remark[]>,
  path: Remark['path'] = ['steps'],
): readonly Remark[] {
  return steps.flatMap((step, i) => [
    ...(remarks.get(document.formerNames.get(step.name ?? '') ?? '') ?? []).map(one => ({
      ...one,
      path: [...path, i],
    })),
    ...STEP_LISTS.flatMap(key => placeRemarks(step[key] ?? [], document, remarks, [...path, i, key])),
  ])
}

function mapOrigins(
  { formerNames }: StepsDocument,
  { origins }: ImportedPlays,
): ReadonlyMap<string, SourceLocation> {
  const located = new Map<string, SourceLocation>()
  for (const [name, former] of formerNames) {
    const origin = origins.get(former)
    if (origin) located.set(name, origin)
  }
  return located
}
