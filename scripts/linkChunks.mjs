// Links the bundle's chunks by plain values. esbuild's own CommonJS output defines two getters for each export, and calls one at each
// use, to keep bindings live. runbook has no export that changes, and those getters cost a short command about 5 % of its time.

/** The name under which a rewritten chunk calls `require`. It is short, because a rewritten import must fit into its old place. */
const LINK = '__r'

/** The statements with which every rewritten chunk must begin. */
export const PROLOGUE = `exports.__esModule=true;var ${LINK}=require;`

const LEADING_IMPORTS = /^(?:import(?:\{[^}]*\}from)?"\.\/[^"]+";)+/
const IMPORT = /import(?:\{([^}]*)\}from)?("[^"]+");/g
const EXPORTS = /export\{([^}]*)\};(?=\n(?:\/\*! Bundled|\/\/# sourceMappingURL))/

/** Rewrites the imports from other chunks, and the exports, of a minified ES module. Every column of its source map stays valid. */
export function linkByValue(text) {
  if (text.includes('__esm('))
    throw new Error('a module is initialised late, so its exports cannot be linked by value')
  const rewriteImport = (statement, names, path) =>
    `${names ? `var{${names.replaceAll(' as ', ':')}}=` : ''}${LINK}(${path});`.padEnd(statement.length)
  const rewriteExports = (_, names) =>
    `Object.assign(exports,{${names.replaceAll(/([\w$]+) as ([\w$]+)/g, '$2:$1')}});`
  return text
    .replace(LEADING_IMPORTS, imports => imports.replace(IMPORT, rewriteImport))
    .replace(EXPORTS, rewriteExports)
}
