import '../../src/plan/names.gen.ts'

/** The kinds of steps that only tests make. */
declare module '../../src/plan/names.gen.ts' {
  interface KindNames {
    [kind: `${'web' | 'x' | 'group' | 'gate' | 'package' | 'number' | 'count' | 'engine'}.${string}`]: true
    x: true
  }
}
