import { expect, it } from 'vitest'
import { commands, buildListImagesCommand } from '../../../../src/products/images/commands.ts'
import { platform } from '../ucp/topology.ts'

it('lists images by the documented words, with the flag that an install without Kubernetes has', () => {
  const forms = commands.map(({ form }) => form)
  const shown = (product: 'ucp' | 'dtr', extraFlags: readonly string[]): string => {
    const { ucp } = platform()
    return buildListImagesCommand(
      { product, version: '1', image: 'IMAGE' },
      ucp && { ...ucp, extraFlags },
    ).join(' ')
  }
  expect(forms).toEqual([
    shown('ucp', ['--swarm-only']).replace('--swarm-only', '[--swarm-only]'),
    shown('dtr', []),
  ])
  expect(shown('ucp', ['--disable-tracking'])).toMatch(/ images --list$/)
  for (const { source, versions } of commands) {
    expect(source).toMatch(/^docker\/docs /)
    expect(versions).toMatch(/\d/)
  }
})
