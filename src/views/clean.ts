import { stripVTControlCharacters } from 'node:util'
import { escapeForDisplay } from '../plan/visible.ts'
import type { Event } from '../run/event.ts'

const CONTROL_CHARACTERS = /[\u0000-\u0009\u000B-\u001F\u007F-\u009F]/

/**
 * Makes a host's output safe to display: strips colours, expands tabs, keeps only the final state of lines rewritten
 * with a carriage return (progress bars), and escapes other invisible characters.
 */
export function sanitizeOutput(text: string): string {
  if (!CONTROL_CHARACTERS.test(text)) return escapeForDisplay(text)
  const plain = stripVTControlCharacters(text)
    .replace(/\r+(?=\n|$)/g, '')
    .replace(/^.*\r/gm, '')
    .replaceAll('\t', '  ')
  return escapeForDisplay(plain)
}

/** Strips terminal control codes from every string in a run event. Views must receive only sanitized events. */
export function sanitizeEvent(event: Event): Event {
  return isSanitized(event) ? event : (sanitizeDeep(event) as Event)
}

/** Lets the caller skip copying an event in the common case that none of its strings contains control codes. */
function isSanitized(value: unknown): boolean {
  if (typeof value === 'string') return sanitizeOutput(value) === value
  return typeof value !== 'object' || value === null || Object.values(value).every(isSanitized)
}

function sanitizeDeep(value: unknown): unknown {
  if (typeof value === 'string') return sanitizeOutput(value)
  if (Array.isArray(value)) return value.map(sanitizeDeep)
  if (typeof value !== 'object' || value === null) return value
  return Object.fromEntries(Object.entries(value).map(([key, member]) => [key, sanitizeDeep(member)]))
}
