// Reads and compares what `rbac` prints.
import { readYaml } from './formats.mjs'
import { findChanged } from './shape.mjs'

export const readWithoutRules = ({ out }) => readYaml(out).map(({ rules: _, ...object }) => object)

/** Each right of the roles, as `ROLE GROUP RESOURCE NAME VERB`. */
export const listRights = ({ out }) =>
  readYaml(out).flatMap(({ metadata, rules = [] }) =>
    rules.flatMap(({ apiGroups, resources, verbs, resourceNames = ['*'] }) =>
      [[metadata.name], apiGroups, resources, resourceNames, verbs].reduce((starts, ends) =>
        starts.flatMap((start) => ends.map((end) => `${start} ${end}`)),
      ),
    ),
  )

/** Clusters keep the roles that the release printed, so fewer rights are fine and more are not. */
export const findNewRights = (before, now) => [
  ...findChanged(before.code, now.code, '$.code'),
  ...now.kept
    .filter((right) => !before.kept.includes(right))
    .map((right) => `$.kept: has the new right ${right}`),
]
