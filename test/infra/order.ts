import type { Template } from './template.ts'

/** Lists the pairs of these resources in which neither waits for the other, also not through others. */
export function listUnordered(
  names: readonly string[],
  listAwaited: (name: string) => readonly string[],
): string[] {
  const waitsFor = (name: string, other: string) => {
    const awaited = new Set(listAwaited(name))
    for (const each of awaited) for (const next of listAwaited(each)) awaited.add(next)
    return awaited.has(other)
  }
  return names.flatMap((name, at) =>
    names
      .slice(at + 1)
      .filter((other) => !waitsFor(name, other) && !waitsFor(other, name))
      .map((other) => `${name} and ${other}`),
  )
}

/** Lists the changes of one function that CloudFormation could make at the same time. */
export function listRacingChanges({ Resources }: Template): string[] {
  const ids = Object.keys(Resources)
  const listNamed = (value: unknown) =>
    ids.filter((id) => JSON.stringify(value).includes(`"${id}"`))
  const awaited = new Map(ids.map((id) => [id, listNamed(Resources[id])]))
  const findFunction = (id: string): string => {
    const { Type, Properties } = Resources[id]!
    if (Type === 'AWS::Lambda::Function') return id
    return findFunction(listNamed(Properties.FunctionName ?? Properties.TargetFunctionArn)[0]!)
  }
  const changes = ids.filter((id) => Resources[id]!.Type.startsWith('AWS::Lambda::'))
  return [...new Set(changes.map(findFunction))].flatMap((owner) =>
    listUnordered(
      changes.filter((id) => findFunction(id) === owner),
      (id) => awaited.get(id)!,
    ),
  )
}
