import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { afterAll, expect, it } from 'vitest'
import { managedFiles, registryPaths } from '../../../../src/products/registry/paths.ts'
import { removeScript } from '../../../../src/products/registry/scripts.ts'
import { bench } from '../../procedures/sh.ts'

const sh = bench({ systemctl: 'echo "$*" >>"$BENCH/log"' })
afterAll(() => {
  sh.done()
})
const at = (path: string): string => join(sh.dir, path)
const remove = (name: string) => sh.run(removeScript.replaceAll('/etc/', `${sh.dir}/etc/`), [name])
const there = (): readonly string[] => managedFiles.filter(path => existsSync(at(path)))

it('only a registry that the playbook has made is taken away, with all of its files', async () => {
  const config = [registryPaths.config, registryPaths.users]
  const put = (path: string, text: string): void => {
    mkdirSync(dirname(at(path)), { recursive: true })
    writeFileSync(at(path), text)
  }
  for (const path of config) put(path, 'of a person\n')
  // The package's own, whose unit is elsewhere.
  expect(await remove('site')).toMatchObject({ code: 0 })
  expect(there()).toEqual(config)
  put(
    registryPaths.unit,
    '# Written by runbook for site-b. Changes made here are replaced by the next apply.\n[Unit]\n',
  )
  expect(await remove('site')).toMatchObject({
    code: 3,
    stderr: expect.stringMatching(/does not belong to site, so it is not removed/) as string,
  })
  expect(there()).toEqual([...config, registryPaths.unit])
  expect(existsSync(at('log'))).toBe(false)
  expect(await remove('site-b')).toMatchObject({ code: 0 })
  expect(there()).toEqual([])
  expect(readFileSync(at('log'), 'utf8')).toBe(
    'stop docker-registry\ndisable docker-registry\ndaemon-reload\n',
  )
})
