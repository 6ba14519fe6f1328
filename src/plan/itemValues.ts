/** The item of a loop over a runtime value. A step refers to it like to a fact with `after`, so the same guards apply. */
import { isObject } from './check.ts'
import type { FactRef, HostName, Json, Step, StepId, Value } from './step.ts'

export const ITEM_PLACEHOLDER = '${{ item }}'
/** Begins the names that differ for each item: those of the groups, registered outputs and undo records in the loop's body. */
export const ITEM_NAME_PREFIX = 'runbook-each-item:'
export const ITEM_ID_SEPARATOR = '--'

export const isTemplate = ({ loop, isItem, template }: Step): boolean =>
  loop !== undefined && !isItem && !template

/** Returns the id of the template from which an item's step was copied. */
export const getTemplateId = (id: StepId): StepId => id.replace(/--[a-z0-9-]+$/, '')

export function referToItem(host: HostName): Value {
  const args = { name: 'item', format: 'json', loopItemJson: null }
  return { fact: { fact: 'step.later', host, args }, pick: 'facts.item' }
}

export const isItemQuery = ({ args }: FactRef): boolean => isObject(args) && 'loopItemJson' in args

export const usesItem = (data: unknown): boolean => JSON.stringify(data).includes('"loopItemJson":')

/** Returns the answer that an item's query has in itself. Returns undefined in a template, and for other queries. */
export function findItemAnswer({ args }: FactRef): Json | undefined {
  const json = isObject(args) ? args['loopItemJson'] : undefined
  return typeof json === 'string' ? { facts: { item: JSON.parse(json) as Json }, json } : undefined
}

/**
 * Serializes a host's data for use in a plan. As a text, no part of it can pass for a reference to a secret,
 * and without '@', none for the placeholder of the start time.
 */
export const serializeAsData = (data: Json): string => JSON.stringify(data).replaceAll('@', '\\u0040')

/** Returns the text by which titles name an item. */
export function labelItem(item: Json): string {
  const name = isObject(item) ? (item['name'] ?? item['key'] ?? item['path'] ?? item['id'] ?? item) : item
  return typeof name === 'string' ? name : JSON.stringify(name)
}

export function pickByPath(answer: Json | undefined, path: string): Json | undefined {
  let current: Json | undefined = answer
  if (path === '') return current
  for (const key of path.split('.')) {
    if (typeof current !== 'object' || current === null) return undefined
    current = (current as { readonly [key: string]: Json })[key]
  }
  return current
}
