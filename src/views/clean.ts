import { stripVTControlCharacters } from 'node:util'
import { visible } from '../plan/visible.ts'
import type { Event } from '../run/event.ts'

const control = /[\u0000-\u0009\u000B-\u001F\u007F-\u009F]/

/**
 * Makes a host's output safe to display: strips colours, expands tabs, keeps only the final state of lines rewritten
 * with a carriage return (progress bars), and escapes other invisible characters.
 */
export function clean(text: string): string {
  if (!control.test(text)) return visible(text)
  const plain = stripVTControlCharacters(text)
    .replace(/\r+(?=\n|$)/g, '')
    .replace(/^.*\r/gm, '')
    .replaceAll('\t', '  ')
  return visible(plain)
}

/** Sanitizes every string in an event. Views must only receive sanitized events. */
export function cleanEvent(event: Event): Event {
  return isClean(event) ? event : (deep(event) as Event)
}

/** Avoids copying in the common case that an event needs no changes. */
function isClean(value: unknown): boolean {
  if (typeof value === 'string') return clean(value) === value
  return typeof value !== 'object' || value === null || Object.values(value).every(isClean)
}

function deep(value: unknown): unknown {
  if (typeof value === 'string') return clean(value)
  if (Array.isArray(value)) return value.map(deep)
  if (typeof value !== 'object' || value === null) return value
  return Object.fromEntries(Object.entries(value).map(([key, member]) => [key, deep(member)]))
}
