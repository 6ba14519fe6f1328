// The one place that reads a step's id, which is WORK@HOST or WORK@HOST:SUBJECT. Journals have only the id, and plans no subject.
import type { HostName, Step, StepId } from './step.ts'

/**
 * Returns the work that an id names, such as 'web.join' for 'web.join@web-2'. This identifies the same work on all hosts.
 * The step's `kind` is not suitable for that, because it can vary with the state of the host.
 */
export const getWorkOfId = (id: StepId): string => id.split('@')[0] ?? id

export const getHostOfId = (id: StepId): HostName => /@([^:]+)/.exec(id)?.[1] ?? ''

/** Returns what a step works on, such as the volume 'shop_db' for 'volume.restore@w1:shop_db'. */
export const getSubject = ({ id }: Step): string => id.slice(id.indexOf(':') + 1)

/** True if a step's subject is this name, or ends with it. */
export const isAbout = ({ id }: Step, name: string | undefined): boolean => id.endsWith(`:${name}`)

/** Returns 'step.file:release' for 'step.file@w1:release'. */
export const stepIdWithoutHost = ({ id }: Step): string => id.replace(/@[^:]*/, '')
