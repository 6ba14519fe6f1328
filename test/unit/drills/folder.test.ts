import { expect, it } from 'vitest'
import { readAllDrills } from '../../../src/drills/folder.ts'

it('tells of a folder of drills that cannot be read, and whoever asked goes on: status does', () => {
  const output: string[] = []
  expect(readAllDrills('/dev/null', text => void output.push(text))).toEqual([])
  expect(output).toEqual([expect.stringMatching(/^the drills in \/dev\/null cannot be read: ENOTDIR/)])
})
