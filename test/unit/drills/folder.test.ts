import { expect, it } from 'vitest'
import { readAllDrills } from '../../../src/drills/folder.ts'

it('tells of a folder of drills that cannot be read, and whoever asked goes on: status does', () => {
  const said: string[] = []
  expect(readAllDrills('/dev/null', text => void said.push(text))).toEqual([])
  expect(said).toEqual([expect.stringMatching(/^the drills in \/dev\/null cannot be read: ENOTDIR/)])
})
