export type Sample = readonly [labels: { readonly [name: string]: string }, value: number | boolean]

/** Formats a gauge for Prometheus: https://prometheus.io/docs/instrumenting/exposition_formats/ */
export function formatGauge(name: string, help: string, samples: readonly Sample[]): string {
  const escape = (text: string): string => text.replaceAll(/["\\]/g, '\\$&').replaceAll('\n', '\\n')
  const lines = samples.map(([labels, value]) => {
    const pairs = Object.entries(labels).map(([label, text]) => `${label}="${escape(text)}"`)
    return `${name}{${pairs.join(',')}} ${Number(value)}`
  })
  return [`# HELP ${name} ${help}`, `# TYPE ${name} gauge`, ...lines, ''].join('\n')
}
