import type { ROLES } from './counterexamples.ts'

const V = `verifyImageSignatures('a', [])`
/** An error for an image without a tag. */
const TAGGED = `i.split(':')[1] == '1'`

/** Expressions with a counterexample: the reason, the role that they play, and the source. */
export const UNSOUND: readonly [string, keyof typeof ROLES, string][] = [
  [
    'distinct() merges lists that are equal in a review only',
    'validation',
    'size([images.containers, images.initContainers].distinct()) == 1',
  ],
  [
    'distinct() merges containers that differ in their names',
    'validation',
    'size(object.spec.containers.distinct()) < 2',
  ],
  [
    'value() fails for a list that the Pod lacks',
    'validation',
    'size(object.spec.?initContainers.value()) < 5',
  ],
  [
    'an image of another list absorbs the error of a test',
    'validation',
    `images.containers.exists(i, ${TAGGED}) ? request.namespace == 'shop' : true`,
  ],
  [
    'an image of another list absorbs the error of a filter',
    'validation',
    `size([1].filter(k, images.containers.exists(i, ${TAGGED}))) < 2`,
  ],
  [
    'only the Pod takes the branch that fails',
    'validation',
    `size(has(object.spec.initContainers) ? [] : [1 / 0]) >= 0`,
  ],
  [
    'the branches have different types',
    'validation',
    '(has(object.spec.initContainers) ? dyn(1) : false) < 2',
  ],
  [
    'has() asks about something other than the Pod',
    'validation',
    `!has((false ? object.spec : {'initContainers': []}).initContainers) || size(object.spec.initContainers) < 5`,
  ],
  [
    'a loop variable hides that both groups are counted together',
    'update',
    '[images.containers + images.ephemeralContainers].all(l, size(l) < 3)',
  ],
  [
    'exists() lets each group rely on the other',
    'update',
    `[images.containers.filter(i, i == 'a'), images.ephemeralContainers.filter(i, i != 'a')].exists(l, l == [])`,
  ],
  [
    'only the Pod takes the branch that is no list',
    'validation',
    'size(has(object.spec.initContainers) ? [] : dyn(1)) >= 0',
  ],
  ['only the review has every list', 'validation', 'object.spec.?initContainers.hasValue()'],
  ['a sum overflows', 'counts', `${V} + 9223372036854775806 > 0`],
  [
    'a higher count reaches an error inside a list',
    'counts',
    `[${V} > 1 && 1 / 0 > 0, true].exists(e, e)`,
  ],
]
