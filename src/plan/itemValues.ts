/**
 * Lets a step refer to the current item of a loop. The item is treated like any other value read from a host at run time, so the
 * same safety checks apply.
 */
import { isObject } from './check.ts'
import type { FactRef, HostName, Json, Step, StepId, Value } from './step.ts'

export const ITEM_PLACEHOLDER = '${{ item }}'
/** Placeholder prefix for names that must be unique per loop item, such as group names and `register` names. */
export const ITEM_NAME_PREFIX = 'runbook-each-item:'
export const ITEM_ID_SEPARATOR = '--'

export const isTemplate = ({ loop, isItem, template }: Step): boolean =>
  loop !== undefined && !isItem && !template

/** Removes the loop item's suffix from a step id, which gives the id of the step's template. */
export const getTemplateId = (id: StepId): StepId => id.replace(/--[a-z0-9-]+$/, '')

export function referToItem(host: HostName): Value {
  const args = { name: 'item', format: 'json', loopItemJson: null }
  return { fact: { fact: 'step.later', host, args }, pick: 'facts.item' }
}

export const isItemQuery = ({ args }: FactRef): boolean => isObject(args) && 'loopItemJson' in args

export const usesItem = (data: unknown): boolean => JSON.stringify(data).includes('"loopItemJson":')

/** Answers a query for the current loop item, whose value is embedded in the query. Returns undefined if there is no such value. */
export function findItemAnswer({ args }: FactRef): Json | undefined {
  const json = isObject(args) ? args['loopItemJson'] : undefined
  return typeof json === 'string' ? { facts: { item: JSON.parse(json) as Json }, json } : undefined
}

/**
 * Serializes data from a host so that it is safe to embed in a plan. As a string, the data cannot be mistaken for a secret
 * reference. '@' is escaped, because it marks the start time placeholder.
 */
export const serializeAsData = (data: Json): string => JSON.stringify(data).replaceAll('@', '\\u0040')

/** Returns a loop item's label for step titles. */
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
