import { mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { getHomeFolder, sshHome, getXdgUserFolder } from '../../../../src/hosts/login/home.ts'
import { createTempFolder } from '../../../support/tempFolder.ts'

const folder = createTempFolder()
const account = () => '/home/me'
const none = () => undefined

it('is HOME, else the account’s, else none, and never a folder below the current one', () => {
  expect(getHomeFolder({ HOME: '/x' }, account)).toBe('/x')
  for (const HOME of [undefined, '', 'x']) {
    expect(getHomeFolder({ HOME }, account)).toBe('/home/me')
    expect(getHomeFolder({ HOME }, none)).toBeUndefined()
    expect(getXdgUserFolder('cache', { HOME }, none)).toBeUndefined()
  }
})

it('holds caches and settings unless the XDG variables name an absolute path', () => {
  expect(getXdgUserFolder('config', { XDG_CONFIG_HOME: '/c' }, account)).toBe('/c')
  for (const given of ['', 'c']) {
    expect(getXdgUserFolder('config', { XDG_CONFIG_HOME: given }, account)).toBe('/home/me/.config')
    expect(getXdgUserFolder('cache', { XDG_CACHE_HOME: given }, account)).toBe('/home/me/.cache')
  }
})

it('is the account’s for keys and known hosts, as for ssh, unless only HOME has some', () => {
  const [mine, other] = [join(folder, 'mine'), join(folder, 'other')]
  mkdirSync(join(other, '.ssh'), { recursive: true })
  expect(sshHome({ HOME: other }, () => mine)).toBe(other)
  mkdirSync(join(mine, '.ssh'), { recursive: true })
  expect(sshHome({ HOME: other }, () => mine)).toBe(mine)
  expect(sshHome({ HOME: other }, none)).toBe(other)
  expect(sshHome({}, none)).toBe('/')
})
