// Parses step ids, which look like `WORK@HOST` or `WORK@HOST:SUBJECT`, such as 'volume.restore@w1:shop_db'.
// Parsing is necessary because run logs store only the id, and steps have no field for the subject. Keep all such parsing here.
import type { HostName, Step, StepId } from './step.ts'

/**
 * Returns the work that an id names, such as 'web.join' for 'web.join@web-2'. This identifies the same work on all hosts.
 * The step's `kind` is not suitable for that, because it can vary with the state of the host.
 */
export const getWorkOfId = (id: StepId): string => id.split('@')[0] ?? id

export const getHostOfId = (id: StepId): HostName => /@([^:]+)/.exec(id)?.[1] ?? ''

/** Returns what a step works on, such as the volume 'shop_db' for 'volume.restore@w1:shop_db'. */
export const getSubject = ({ id }: Step): string => id.slice(id.indexOf(':') + 1)

/** True if the step's id ends with `:name`, as 'volume.restore@w1:shop_db' does for the name 'shop_db'. */
export const isAbout = ({ id }: Step, name: string | undefined): boolean => id.endsWith(`:${name}`)

/** Returns 'step.file:release' for 'step.file@w1:release'. */
export const stepIdWithoutHost = ({ id }: Step): string => id.replace(/@[^:]*/, '')
