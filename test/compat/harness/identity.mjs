// Says which finding an item of a list is, so that its position and its wording do not matter.

/** The lists whose items are findings. */
const FINDINGS = /^(findings|problems|notes|results|causes|checks)$/

/** The members that say what a finding is about. Its verdict, level and line are compared instead. */
const MEMBERS = [
  'code',
  'ruleId',
  'type',
  'policy',
  'rule',
  'check',
  'name',
  'field',
  'file',
  'path',
]

/** Returns `name=value` for each identifying member of a finding or a printed manifest. */
export function identify(listName, item) {
  if (listName === 'kept' && item?.metadata?.name && item.kind)
    return [`kind=${item.kind}`, `name=${item.metadata.name}`]
  if (!FINDINGS.test(listName)) return []
  // SARIF has the file and the object in its locations.
  const { physicalLocation, logicalLocations } = item?.locations?.[0] ?? {}
  return [
    ...MEMBERS.map((name) => [name, item?.[name]]),
    ['uri', physicalLocation?.artifactLocation?.uri],
    ['object', logicalLocations?.[0]?.fullyQualifiedName],
  ]
    .filter(([, value]) => typeof value === 'string')
    .map(([name, value]) => `${name}=${value}`)
}
