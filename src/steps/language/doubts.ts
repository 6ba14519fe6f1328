/** Collects the expressions and templates whose result is likely to be wrong. Planning goes on, since a playbook may accept that. */

export interface Doubt {
  /** A secret that is not read counts as different from every text. A word such as `no` counts as true. */
  readonly about: 'comparedSecret' | 'wordAsBoolean'
  /** The expression, or the file of the template. */
  readonly source: string
}

let noted: Map<string, Doubt> | undefined

export function noteDoubt(about: Doubt['about'], source: string): void {
  noted?.set(`${about} ${source}`, { about, source })
}

/** Runs `compute`, and returns its result with the doubts that have been noted meanwhile. */
export function watchDoubts<T>(compute: () => T): { result: T; doubts: readonly Doubt[] } {
  const outer = noted
  const doubts = (noted = new Map<string, Doubt>())
  try {
    return { result: compute(), doubts: [...doubts.values()] }
  } finally {
    noted = outer
  }
}

/** Notes a word that YAML 1.1 reads as false, where a truth value is asked for. */
export function noteIfTakenForTrue(value: unknown, source: string): void {
  if (typeof value === 'string' && /^(?:no|off|false)$/i.test(value)) noteDoubt('wordAsBoolean', source)
}

/** Notes a comparison such as `"yes" == true`, which is false. */
export function noteIfWordMeetsBoolean(left: unknown, right: unknown, source: string): void {
  const [word, other] = typeof left === 'string' ? [left, right] : [right, left]
  if (typeof word === 'string' && typeof other === 'boolean' && /^(?:yes|no|on|off)$/i.test(word))
    noteDoubt('wordAsBoolean', source)
}
