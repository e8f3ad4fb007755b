/** Templates by type. `$list` is any expression of that type; `$bool:i` may also use the variable `i`. */
export type Grammar = Readonly<Record<string, readonly string[]>>

/** The types of the variables that templates bind. */
const BOUND: Record<string, string> = {
  i: 'text',
  j: 'text',
  l: 'list',
  k: 'int',
  e: 'bool',
  n: 'name',
}

export const KEY = 'a.image-policy.k8s.io/b'

/** Splits templates at line ends and semicolons. */
function grammar(types: Record<string, string>): Grammar {
  return Object.fromEntries(
    Object.entries(types).map(([type, text]) => [type, text.trim().split(/\s*[;\n]\s*/)]),
  )
}

/** Every form that the analysis understands, and some that it does not. */
export const CORE = grammar({
  bool: `
    true; false; !$bool; $bool && $bool; $bool || $bool; $bool ? $bool : $bool
    $bool ? $bool : true; $bool ? $bool : false; $bool ? true : $bool; $bool ? false : $bool
    $int > $int; $int >= $int; $int < $int; $int <= $int; $int == $int; $int == 0; 0 != $int
    $text == $text; $text in $list; $list == []; $list != []; $list != $list
    $text.startsWith('a'); $text.endsWith('1'); $text.contains(':'); $text.matches('^b')
    $list.all(i, $bool:i); $list.exists(j, $bool:j); $list.exists_one(i, $bool:i)
    $list.all(k, j, $bool:kj); $lists.all(l, $bool:l); $ints.all(k, $bool:k); $bools.all(e, e)
    cel.bind(l, $list, $bool:l); cel.bind(k, $int, $bool:k); $optional.hasValue()`,
  int: `0; 1; 2; size($list); $list.size(); $int + $int; $int - $int; $bool ? $int : $int`,
  text: `'a'; 'b:1'; request.namespace`,
  list: `
    ['a', 'b:1']; [$text]; $list + $list; $list.filter(i, $bool:i); $list.map(j, $text:j)
    $bool ? $list : $list; $bool ? $list : []; $bool ? [] : $list; $optional.orValue([])
    $list.distinct(); $list.sort(); $list.reverse(); $lists.flatten(); $lists[0]; dyn($list)
    optional.of($list).value()`,
  optional: `optional.of($list); $optional.or(optional.none()); $lists[?1]`,
  lists: `[$list, $list]; [?$optional, ?$optional]; $list.map(i, $list:i)`,
  ints: `[$int, $int]; $list.map(i, $int:i); $lists.map(l, $int:l)`,
  bools: `[$bool, $bool]; $list.map(i, $bool:i)`,
})

/** Errors, overflow, mixed types and other ways to look monotone without being so. */
export const PITFALLS = grammar({
  bool: `
    $text.split(':')[1] == '1'; 1 / $int > 0; $bool > $bool; $bools.exists(e, $bool:e)
    $bools.all(e, $bool:e); $lists.exists(l, $bool:l); $ints.exists(k, $bool:k); $int in $ints
    $list.map(i, $bools:i).all(x, x.all(e, e)); ($bool ? dyn($int) : false) < 2`,
  int: `
    9223372036854775806; -1; $ints[0]; size($ints.distinct()); size($bools); size($lists)
    size($list.transformMap(k, i, $bool:ki))`,
  text: `$text.split(':')[1]; $list[0]; $bool ? $text : $text; dyn($int)`,
  list: `
    $optional.value(); $optional.orValue($list); $text.split(':'); dyn($list).flatten()
    dyn($int); dyn($text)`,
  optional: `$optional.or($optional); $optional.optMap(l, $list:l); $bool ? $optional : $optional`,
  lists: `$lists + $lists; $lists.filter(l, $bool:l); $lists.distinct(); [dyn($list), dyn($text)]`,
  ints: `$ints.sort(); $ints.filter(k, $bool:k)`,
})

/** What conditions and extractors see of a Pod. */
export const POD = grammar({
  bool: `
    has(object.spec.initContainers); has(object.spec.ephemeralContainers); object != null
    'initContainers' in request.object.spec; has(object.?spec.initContainers)
    object.metadata.?annotations[?'${KEY}'].hasValue(); '${KEY}' in object.metadata.annotations
    has(object.metadata.annotations) && '${KEY}' in object.metadata.annotations`,
  int: `size(object.spec.containers); size($containers)`,
  list: `object.spec.containers.map(c, c.image); $containers.map(c, c.image)`,
  containers: `
    object.spec.containers; object.spec.initContainers; object.spec.?initContainers.orValue([])
    object.spec.?ephemeralContainers.orValue([]); $containers + $containers
    has(object.spec.initContainers) ? object.spec['initContainers'] : []
    [?object.spec.?initContainers, ?object.spec.?ephemeralContainers].flatten()`,
})

export const POD_PITFALLS = grammar({
  // Not `$annotations[?key]`, which is accepted on purpose although it fails without annotations.
  bool: `'${KEY}' in $annotations; $annotations['${KEY}'] == 'a'; has($spec.initContainers)`,
  annotations: `
    object.metadata.annotations; object.metadata.?annotations.value()
    object.metadata.?annotations.orValue({}); $bool ? $annotations : {'${KEY}': 'a'}`,
  spec: `object.spec; $bool ? $spec : {'initContainers': []}; [$spec][0]`,
  optional: `$spec.?initContainers.optMap(x, x.map(c, c.image))`,
  containers: `$spec.?initContainers.value(); $spec.initContainers; $containers.distinct(); [{'image': 'a'}]`,
})

/** The variable `images`. */
export const IMAGES = grammar({
  bool: `
    'a' in images.containers; images.ephemeralContainers == []
    images.all(n, $bool:n); images.all(n, l, $bool:nl)`,
  int: `size(images.initContainers); size(images.ephemeralContainers)`,
  list: `images.containers; images.initContainers; images.ephemeralContainers; images[$name]`,
  name: `'containers'`,
  optional: `images.?initContainers; images[?$name]`,
  lists: `images.map(n, images[n]); images.transformList(n, l, $list:l)`,
})

/** Signature counts. */
export const SIGNATURES = grammar({
  bool: `verifyImageSignatures('a', []) > 0; verifyImageSignatures($text, []) > 1`,
  int: `verifyImageSignatures('a', []); verifyImageSignatures($text, []); verifyAttestationSignatures('b:1', 'x', [])`,
})

/** Distinct expressions of a type, always the same ones for a seed. */
export function generate(
  grammars: readonly Grammar[],
  type: string,
  count: number,
  seed: number,
): string[] {
  let state = seed
  function pick<T>(from: readonly T[]): T {
    // The Park–Miller generator.
    state = (state * 48_271) % 0x7fff_ffff
    return from[state % from.length]!
  }
  function expand(type: string, depth: number, scope: string): string {
    const variables = [...scope].filter((name) => BOUND[name] === type)
    if (variables.length > 0 && pick([true, true, false])) return pick(variables)
    const all = grammars.flatMap((each) => each[type] ?? [])
    // Past the depth only leaves are taken, or else the first template, which leads to one.
    const leaves = all.filter((each, index) => index === 0 || !each.includes('$'))
    const text = pick(depth > 0 ? all : leaves).replace(
      /\$(\w+)(?::(\w+))?/g,
      (_, inner, bound = '') =>
        expand(
          inner,
          bound && depth > 0 ? depth - pick([0, 1, 1]) : depth - pick([1, 1, 2]),
          scope + bound,
        ),
    )
    return /[ !-]/.test(text) ? `(${text})` : text
  }
  const found = new Set<string>()
  while (found.size < count) found.add(expand(type, pick([2, 2, 3, 4]), ''))
  return [...found]
}
