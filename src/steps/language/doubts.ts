/**
 * Describes an expression or template whose result is probably not what its author intended. We collect these instead of
 * throwing, because the playbook can choose to accept the problem.
 */

export interface Doubt {
  /**
   * The kind of likely mistake:
   * - `comparedSecret`: a secret was compared with a string. They count as different, because the secret is not read yet.
   * - `wordAsBoolean`: a string such as `no` was used as a boolean, where it counts as true.
   */
  readonly about: 'comparedSecret' | 'wordAsBoolean'
  /** The source text of the expression, or the path of the template file. */
  readonly source: string
}

let noted: Map<string, Doubt> | undefined

export function noteDoubt(about: Doubt['about'], source: string): void {
  noted?.set(`${about} ${source}`, { about, source })
}

/** Runs `compute`. Returns its result, along with the likely mistakes (see `Doubt`) in the expressions that it evaluated. */
export function watchDoubts<T>(compute: () => T): { result: T; doubts: readonly Doubt[] } {
  const outer = noted
  const doubts = (noted = new Map<string, Doubt>())
  try {
    return { result: compute(), doubts: [...doubts.values()] }
  } finally {
    noted = outer
  }
}

/**
 * Records a problem if a string such as `no` or `off` is used as a condition. YAML 1.1 reads these words as false, but here they
 * are non-empty strings and count as true.
 */
export function noteIfTakenForTrue(value: unknown, source: string): void {
  if (typeof value === 'string' && /^(?:no|off|false)$/i.test(value)) noteDoubt('wordAsBoolean', source)
}

/**
 * Records a problem for a comparison such as `"yes" == true`. It evaluates to false, which the author probably did not expect.
 */
export function noteIfWordMeetsBoolean(left: unknown, right: unknown, source: string): void {
  const [word, other] = typeof left === 'string' ? [left, right] : [right, left]
  if (typeof word === 'string' && typeof other === 'boolean' && /^(?:yes|no|on|off)$/i.test(word))
    noteDoubt('wordAsBoolean', source)
}
