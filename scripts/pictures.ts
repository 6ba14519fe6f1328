// Makes the README's pictures in docs/images: a plan's comment as a real Gitea shows it, and the report of a rehearsal.
// The comment's emojis need a font, such as Debian's fonts-noto-color-emoji.
// `--out FOLDER --width 400 --whole` shows the whole pages, as on a phone.
import { spawnSync } from 'node:child_process'
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { pathToFileURL } from 'node:url'
import { parseArgs } from 'node:util'
import { installed, open } from '../test/external/browser/chromium.ts'
import { retry, startGitea } from '../test/external/gitea/server.ts'

const { values } = parseArgs({
  options: { out: { type: 'string' }, width: { type: 'string' }, whole: { type: 'boolean' } },
})
const out = values.out ?? 'docs/images'
const browserName = installed()
if (browserName === undefined) throw new Error('chromium is not installed')
const folder = mkdtempSync(join(tmpdir(), 'runbook-pictures-'))
const site = join(folder, 'playbooks')
const gitea = await startGitea(false)
const chromium = open(browserName)

function runRunbook(line: string, env: NodeJS.ProcessEnv = {}, cwd = site): string {
  const argv = [resolve('dist/main.cjs'), ...line.split(' ')]
  const { status, stdout, stderr } = spawnSync(process.execPath, argv, { cwd, env, encoding: 'utf8' })
  if (status !== 0) throw new Error(`runbook ${line} ended with ${status}: ${stderr}`)
  return stdout
}

/** @param findClip a script for the page that returns the rectangle to show, and throws until the page is ready */
async function takeScreenshot(name: string, url: string, width: number, findClip: string): Promise<void> {
  const { targetId } = await chromium.send('Target.createTarget', { url })
  const { sessionId } = await chromium.send('Target.attachToTarget', { targetId, flatten: true })
  const send = (method: string, params: object) => chromium.send(method, params, String(sessionId))
  const size = { width: Number(values.width ?? width), height: 4000, deviceScaleFactor: 1, mobile: false }
  await send('Emulation.setDeviceMetricsOverride', size)
  const clip = await retry(async () => {
    const answer = await send('Runtime.evaluate', { expression: `{${findClip}}`, returnByValue: true })
    if (answer['exceptionDetails']) throw new Error(JSON.stringify(answer['result']))
    return (answer['result'] as { value: object }).value
  })
  const { data } = await send('Page.captureScreenshot', { clip: { ...clip, scale: values.whole ? 1 : 0.8 } })
  writeFileSync(join(out, `${name}.png`), Buffer.from(String(data), 'base64'))
}

/** Opens a pull request that moves a replica to another host. Returns its URL. */
async function openPullRequest(): Promise<string> {
  const before = readFileSync(join(site, 'dtr-ha.yml'), 'utf8')
  for (const name of ['site.yml', 'main.yml']) writeFileSync(join(site, name), before)
  gitea.push(site, 'main', 'site.yml')
  writeFileSync(join(site, 'site.yml'), before.replaceAll(/\bd3\b/g, 'd4').replace('100.23', '100.24'))
  gitea.push(site, 'replica', 'site.yml')
  await retry(() =>
    gitea.call('pat', 'POST', '/pulls', { base: 'main', head: 'replica', title: 'Replace d3' }),
  )
  runRunbook('plan site.yml --offline --after main.yml --prune --out plan.json')
  const env = { PATH: process.env['PATH'], GITEA_TOKEN: await gitea.createToken() }
  runRunbook(`ci comment plan.json --forge gitea --repo ${gitea.repo} --pr 1`, env)
  return `${gitea.repo}/pulls/1`
}

try {
  mkdirSync(out, { recursive: true })
  runRunbook('examples .', {}, folder)
  await takeScreenshot(
    'comment',
    await openPullRequest(),
    1280,
    `const details = document.querySelector('.comment details')
    details.open = true
    if (details.querySelector('iframe').offsetHeight < 200) throw new Error('the diagram is not drawn yet')
    const { x, y, width, bottom } = details.closest('.comment-container').getBoundingClientRect()
    ;({ x, y, width, height: (${values.whole} ? bottom : details.getBoundingClientRect().bottom) - y })`,
  )
  runRunbook('drill run drills/dtr-majority-loss.yml --answers drills/answers/rehearsal.yml')
  writeFileSync(join(folder, 'report.html'), runRunbook('drill report --format html'))
  await takeScreenshot(
    'drill-report',
    pathToFileURL(join(folder, 'report.html')).href,
    910,
    `if (document.readyState !== 'complete') throw new Error('the page is not loaded yet')
    const sections = [...document.querySelectorAll('section')]
    // The README shows the result, what clients saw, the measurements and the timeline.
    const timeline = sections.find(section => section.firstChild.textContent === 'Timeline')
    const last = ${values.whole} ? sections.at(-1) : timeline
    ;({ x: 0, y: 0, width: innerWidth, height: last.getBoundingClientRect().bottom + 16 })`,
  )
} finally {
  await chromium.close()
  await gitea.close()
  rmSync(folder, { recursive: true, force: true })
}
