import { createHash } from 'node:crypto'
import type { Json } from '../../../src/plan/step.ts'

/** Random choices that depend only on a seed, so that a case can be drawn again. */
export class Draw {
  readonly #seed: string
  #count = 0

  constructor(seed: string) {
    this.#seed = seed
  }

  below(limit: number): number {
    return (
      createHash('md5')
        .update(`${this.#seed}/${this.#count++}`)
        .digest()
        .readUInt32BE() % limit
    )
  }

  pick<const Options extends readonly unknown[]>(...options: Options): Options[number] {
    return options[this.below(options.length)]
  }

  chance(percent: number): boolean {
    return this.below(100) < percent
  }

  /** Returns up to `most` values. */
  several<T>(most: number, draw: () => T): T[] {
    return Array.from({ length: this.below(most + 1) }, draw)
  }

  /** Returns each key with this chance, with one of its values. */
  someKeys(percent: number, options: { readonly [key: string]: readonly Json[] }): { [key: string]: Json } {
    return Object.fromEntries(
      Object.entries(options).flatMap(([key, values]) =>
        this.chance(percent) ? [[key, this.pick(...values)]] : [],
      ),
    )
  }

  /** Returns up to `most` of the keys, each with one of its values. Slow modules use this, since it gives few distinct cases. */
  fewKeys(most: number, options: { readonly [key: string]: readonly Json[] }): { [key: string]: Json } {
    const pairs = Object.entries(options).flatMap(([key, values]) =>
      values.map(value => [key, value] as const),
    )
    const chosen = new Set(this.several(most, () => this.pick(...pairs)))
    return Object.fromEntries(pairs.filter(pair => chosen.has(pair)))
  }
}
