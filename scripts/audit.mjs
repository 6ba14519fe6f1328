// Runs `npm audit` on exactly the npm packages of an SBOM: node scripts/audit.mjs dist/sbom.cdx.json
// In a checkout, `npm audit` cannot tell them from the tools, since all are development dependencies.
import { spawnSync } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

const { components } = JSON.parse(readFileSync(process.argv[2], 'utf8'))
const bundled = components.filter(({ purl }) => purl.startsWith('pkg:npm/'))
// Each package gets an alias, since a bundle may hold several versions of one.
const manifest = {
  dependencies: Object.fromEntries(
    bundled.map(({ name, version }, i) => [`p${i}`, `npm:${name}@${version}`]),
  ),
}
const packages = Object.fromEntries([
  ['', manifest],
  ...bundled.map(({ name, version }, i) => [`node_modules/p${i}`, { name, version }]),
])
const cwd = mkdtempSync(join(tmpdir(), 'runbook-audit-'))
writeFileSync(join(cwd, 'package.json'), JSON.stringify(manifest))
writeFileSync(join(cwd, 'package-lock.json'), JSON.stringify({ lockfileVersion: 3, packages }))
console.log(`auditing ${bundled.length} packages`)
process.exitCode = spawnSync('npm', ['audit'], { cwd, stdio: 'inherit' }).status ?? 1
rmSync(cwd, { recursive: true })
