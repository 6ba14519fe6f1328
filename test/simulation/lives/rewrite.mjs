// Gives pure functions of the program a cache while lives are bundled. A life asks for the same plan dozens of times.
import { join, relative } from 'node:path'

/** The cached functions by file, each with a function of cache.ts and its further arguments. */
const cachedFunctions = {
  'src/compile/compile.ts': {
    collectFindings: ['byArguments', 'value', 'identity', 'facts'],
    compileSteps: ['byArguments', 'value', 'identity', 'facts'],
    listRequiredFacts: ['byArguments', 'value', 'identity', 'identity', 'facts'],
  },
  'src/diagnosis/dtrMembers.ts': { readDtrMembership: ['whileFactsLast', 1] },
  'src/diagnosis/record.ts': { withoutObsoleteSettings: ['byArguments', 'identity'] },
  'src/playbook/resolveStacks.ts': { listNamedPaths: ['byArguments', 'value', 'value'] },
  'src/products/balancer/haproxyConfig.ts': {
    renderHaproxyConfig: ['byArguments', 'value', 'value', 'value'],
  },
  'src/products/customCertificates.ts': {
    parseCertificatesOrError: ['byText'],
    checkPrivateKey: ['byArguments', 'value', 'identity', 'identity'],
  },
  'src/products/ports.ts': { listUcpPorts: ['byArguments', 'value', 'value'] },
  'src/products/registry/desiredState.ts': {
    buildRegistryHostChecks: ['byArguments', 'value', 'value', 'value'],
  },
  'src/procedures/catalog/rules.ts': { checkPlaybookRules: ['byArguments', 'value', 'value'] },
  'src/diagnosis/primaryManager.ts': { pickPrimaryManager: ['whileFactsLast', 1] },
  'src/procedures/upgrade/interleaved.ts': { findUpgradeOrder: ['whileFactsLast', 1] },
  'src/plan/fact.ts': { factKey: ['byQuery'] },
  'src/playbook/shape.ts': { validatePlaybookAgainstSchema: ['byArguments', 'identity', 'value'] },
  'src/playbook/yaml.ts': { parseYaml: ['byArguments', 'value'] },
  'src/run/redact.ts': { listPossibleForms: ['whileFactsLast', 1] },
  'src/procedures/restore/products.ts': { productsForRestore: ['byArguments', 'value'] },
  'src/procedures/catalog/forBackup.ts': { productsForBackup: ['byArguments', 'value', 'value', 'value'] },
  'src/procedures/recover/defineRecipe.ts': { defineRecoveryRecipe: ['withLastingProducts'] },
  'src/run/observe.ts': { tryParseQueryOutput: ['byOutput'] },
  'src/procedures/customSteps/expand.ts': { expandSteps: ['byArguments', 'value', 'facts'] },
  'src/procedures/customSteps/rules.ts': { validatePlaybookSteps: ['byArguments', 'value'] },
  'src/views/fileChange.ts': { buildPatchWithSecretsMasked: ['byArguments', 'value', 'value', 'value'] },
  'src/workflow/observe/connect.ts': { indexFactDefinitions: ['byArguments', 'identity'] },
  'src/workflow/observe/observation.ts': {
    planForEmptyHosts: ['byArguments', 'value', 'value', 'identity', 'facts'],
  },
  'src/adapters/terminal/package.ts': { readManifest: ['byArguments'] },
}

export function rewrite(path, source) {
  const functions = cachedFunctions[relative(join(import.meta.dirname, '../../..'), path)]
  if (functions === undefined || process.argv.includes('--no-cache')) return source
  let rewritten = `import * as caches from ${JSON.stringify(join(import.meta.dirname, 'cache.ts'))}\n${source}`
  for (const [name, [cache, ...options]] of Object.entries(functions)) {
    const head = `function ${name}(`
    if (!source.includes(head)) throw new Error(`${path} no longer has ${name}: edit ${import.meta.filename}`)
    rewritten = rewritten.replace(
      head,
      `${head}...args) { return (cached$${name} ??= caches.${cache}(plain$${name}, ...${JSON.stringify(options)}))(...args) }
      var cached$${name}
      function plain$${name}(`,
    )
  }
  return rewritten
}
