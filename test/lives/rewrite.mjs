// Gives pure functions of the program a cache while lives are bundled. A life asks for the same plan dozens of times.
import { join, relative } from 'node:path'

/** The cached functions by file, each with the comparison of its arguments (see cache.ts). */
const cachedFunctions = {
  'src/catalog/compile.ts': { buildProductSteps: ['value', 'identity', 'facts'] },
  'src/catalog/ownCertificates.ts': {
    parseCertificatesOrError: ['value'],
    checkPrivateKey: ['value', 'identity', 'identity'],
  },
  'src/catalog/registry/desiredState.ts': { buildRegistryHostChecks: ['value', 'value', 'value'] },
  'src/views/fileChange.ts': { buildPatchWithSecretsMasked: ['value', 'value', 'value'] },
  'src/steps/expand.ts': { expandSteps: ['value', 'facts'] },
  'src/plan/preview.ts': { forecastPlan: ['identity', 'identity'] },
  'src/playbook/yaml.ts': { parseYaml: ['value'] },
  'src/steps/rules.ts': { validatePlaybookSteps: ['value'] },
  'src/workflow/reach/survey.ts': { compilePlanOffline: ['value', 'value', 'identity', 'facts'] },
}

export function rewrite(path, source) {
  const functions = cachedFunctions[relative(join(import.meta.dirname, '../..'), path)]
  if (functions === undefined || process.argv.includes('--no-cache')) return source
  let rewritten = `import { cacheResults } from ${JSON.stringify(join(import.meta.dirname, 'cache.ts'))}\n${source}`
  for (const [name, comparisons] of Object.entries(functions)) {
    const head = `function ${name}(`
    if (!source.includes(head)) throw new Error(`${path} no longer has ${name}: edit ${import.meta.filename}`)
    rewritten = rewritten.replace(
      head,
      `${head}...args) { return cached$${name}(args) }
      const cached$${name} = cacheResults(plain$${name}, ${JSON.stringify(comparisons)})
      function plain$${name}(`,
    )
  }
  return rewritten
}
