import { stringify } from 'yaml'

const WORDS = [
  ...'a b name app nginx:1.2 http://x/y#z --flag -x 100m é 😀 __proto__ << a,b x? it\'s "q"'.split(
    ' ',
  ),
  ...'yes No on null ~ y 0 -0 017 0x1F 1_001 1.0 1e3 .5 9007199254740993 2001-01-01 1:20'.split(
    ' ',
  ),
  ...[
    '',
    ' ',
    'a: b',
    'a #b',
    '# countersign',
    '- a',
    'a\\b',
    '[a]',
    'a\tb',
    'one two  three four',
  ],
]
const JOINTS = [' ', ' ', '\n', '\n\n', '\n  ', ' \n']
const EDITS = [
  ...' \n\t:-#\'"\\,[]{}|>+?!&*%@`2\u00a0',
  ...[
    '',
    '',
    '  ',
    ': ',
    '- ',
    ' # c',
    '\n# c\n',
    '\n   # c\n',
    '\n  ',
    '\n\n',
    '\n     \n',
    '\\\n',
  ],
  ...['&a ', '*a', '!!str ', '!x ', '? ', '<<: ', '\n\t', '\n...\n', '|\n', '>-\n', '|+\n'],
]

/** Makes YAML in all styles, and spoils it. The same seed gives the same texts. */
export class YamlTexts {
  #state: number

  constructor(seed: number) {
    this.#state = seed
  }

  #below(bound: number): number {
    this.#state = (Math.imul(this.#state, 1664525) + 1013904223) >>> 0
    return Math.floor((this.#state / 2 ** 32) * bound)
  }

  #pick<const Item>(items: readonly Item[]): Item {
    return items[this.#below(items.length)] as Item
  }

  value(depth = 3): unknown {
    const some = <Item>(make: () => Item) => Array.from({ length: this.#below(4) }, make)
    const shape = this.#below(depth === 0 ? 2 : 6)
    if (shape === 0) return this.#pick(WORDS)
    if (shape === 1) return some(() => this.#pick(WORDS)).join(this.#pick(JOINTS))
    if (shape === 2) return some(() => this.value(depth - 1))
    return Object.fromEntries(some(() => [this.#pick(WORDS), this.value(depth - 1)]))
  }

  written(value: unknown): string {
    return stringify(value, {
      // Leaves words like `yes` and `017` without quotes.
      schema: 'failsafe',
      indent: this.#pick([2, 2, 3, 4]),
      indentSeq: this.#pick([true, false]),
      lineWidth: this.#pick([12, 30, 80]),
      minContentWidth: 5,
      doubleQuotedMinMultiLineLength: 5,
      collectionStyle: this.#pick(['any', 'any', 'any', 'flow']),
      defaultKeyType: this.#pick(['PLAIN', 'PLAIN', 'PLAIN', 'QUOTE_DOUBLE']),
      defaultStringType: this.#pick([
        'PLAIN',
        'PLAIN',
        'PLAIN',
        'QUOTE_SINGLE',
        'QUOTE_DOUBLE',
        'BLOCK_FOLDED',
        'BLOCK_LITERAL',
      ]),
    })
  }

  /** With up to three edits, many of them at the end of a line. */
  mutated(text: string): string {
    const characters = [...text.slice(0, -1)]
    for (let edits = this.#below(4); edits > 0; edits--) {
      const at = this.#below(characters.length + 1)
      const where = this.#pick([at, at, characters.indexOf('\n', at)])
      characters.splice(where, this.#pick([0, 0, 1, 2]), this.#pick(EDITS))
    }
    return `${characters.join('')}\n`
  }
}
