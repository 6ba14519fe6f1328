import { describe, expect, it } from 'vitest'
import type { ImageCopy, Step } from '../../../src/plan/step.ts'
import { runCopyOp } from '../../../src/run/copyOp.ts'
import {
  type CopyResult,
  type CopyImages,
  type OpenImageCopy,
  RegistryError,
} from '../../../src/run/images.ts'
import { type StepContext, StepFailed, type UntimedEvent } from '../../../src/run/stepContext.ts'

const op: ImageCopy = {
  copy: {
    url: 'https://old.example.com',
    members: ['198.51.100.1:443'],
    ca: { fact: { fact: 'old.ca', host: 'd1' }, pick: 'pem' },
    login: { username: 'admin', password: { secret: 'env:OLD' } },
  },
  into: { url: 'https://new.example.com', members: ['198.51.100.2:5000'] },
  also: [],
  except: [],
  timeoutSeconds: 60,
}
const copied: CopyResult = {
  ...{ repositories: 1, images: 3, same: 1, copied: 2, compared: 3, bytes: 5000 },
  ...{ failed: [], broken: [], others: [] },
}

async function done(copyImages: CopyImages, stop = new AbortController()) {
  const events: UntimedEvent[] = []
  const masked: string[] = []
  let nowMs = 0
  const context = {
    runtime: {
      clock: { now: () => (nowMs += 40_000), sleep: () => Promise.resolve() },
      redact: { text: (text: string) => text, add: (secret: string) => void masked.push(secret) },
      secret: () => 'pass word',
      facts: new Map(),
      copyImages,
    },
    stop: stop.signal,
    record: (event: UntimedEvent) => void events.push(event),
    unlessBroken: <T>(doing: Promise<T>) => doing,
  } as unknown as StepContext
  const late = () => Promise.resolve({ pem: 'AUTHORITY' })
  const error: unknown = await runCopyOp({ id: 'copy', host: 'd1' } as Step, op, 0, late, context).catch(
    (one: unknown) => one,
  )
  return { events, masked, failure: error instanceof StepFailed ? error.failure : error }
}

describe('copying images as an op', () => {
  it('reads every reference just before, masks the password, and says what it came to', async () => {
    let given: OpenImageCopy | undefined
    const { events, masked, failure } = await done(what => {
      given = what
      return Promise.resolve(copied)
    })
    expect(failure).toBeUndefined()
    expect(given?.copy).toMatchObject({
      ca: 'AUTHORITY',
      login: { username: 'admin', password: 'pass word' },
    })
    expect(masked).toEqual(['pass word'])
    expect(events.map(({ kind }) => kind)).toEqual(['op-started', 'output', 'op-ended'])
    expect(JSON.stringify(events)).toContain('3 of 3 digests compared')
    expect(JSON.stringify(events)).not.toContain('pass word')
  })

  it('fails where a single image was not copied, and names it', async () => {
    const failed = [{ image: 'team/app:1', why: 'new.example.com answers 403' }]
    const { failure, events } = await done(() => Promise.resolve({ ...copied, failed }))
    expect(failure).toMatchObject({
      why: 'interrupted',
      refused: true,
      detail: '1 image could not be copied: team/app:1: new.example.com answers 403',
    })
    expect(events.at(-1)?.kind).toBe('output')
  })

  it('fails where the last push of a tag is unknown, and says how to decide', async () => {
    const conflicts = [{ image: 'team/app:1', why: 'both have changed' }]
    const { failure } = await done(() => Promise.resolve({ ...copied, conflicts }))
    expect(failure).toMatchObject({
      detail: expect.stringContaining('team/app:1: both have changed') as string,
      help: expect.stringContaining('--prefer-old team/app:1 or --prefer-new team/app:1') as string,
    })
  })

  it('fails where something that clients can pull stays behind', async () => {
    const stranded = [{ image: 'team/app:1', why: 'has lost a platform' }]
    const { failure } = await done(() => Promise.resolve({ ...copied, stranded }))
    expect(failure).toMatchObject({ help: expect.stringContaining('--except team/app:1') as string })
  })

  it('ends at once when the run is to stop, and when its time is over', async () => {
    const stop = new AbortController()
    const waiting: CopyImages = (_, { signal } = {}) =>
      new Promise((_resolve, reject) => {
        signal?.addEventListener('abort', () => reject(new Error('aborted')))
        stop.abort()
      })
    expect((await done(waiting, stop)).failure).toMatchObject({ detail: 'stopped while copying images' })

    const slow: CopyImages = (_, { signal, onState } = {}) => {
      for (let i = 0; i < 3; i++)
        onState?.({ repositories: { done: 0, all: 1 }, images: i, copied: i, bytes: 0 })
      return signal?.aborted === true ? Promise.reject(new Error('aborted')) : Promise.resolve(copied)
    }
    expect((await done(slow)).failure).toMatchObject({ why: 'timeout', afterSeconds: 60 })
  })

  it('says what a registry said', async () => {
    const { failure } = await done(() =>
      Promise.reject(new RegistryError('it does not answer', 'look', { isGeneral: true })),
    )
    expect(failure).toMatchObject({ why: 'interrupted', detail: 'it does not answer', help: 'look' })
  })
})
