// Lambda answers 409 to a change of a function while another is under way, and CloudFormation makes
// all changes at once that do not depend on each other.

/** The types that change a function, in the order of their creation. osls makes each wait for the function. */
const TYPES = ['Version', 'Alias', 'Url', 'Permission', 'EventInvokeConfig'].map(
  (name) => `AWS::Lambda::${name}`,
)

/** The user's own resources are left alone, because their dependencies could close a cycle. */
const OWN_ID = /^(Mutate|Validate|ImageReview|Controller)(?:Lambda|ProvConcLambda|PingPermission$)/

/** Makes the resources of each function wait for one another. `DependsOn` replaces no resource. */
function orderChanges({ Resources }) {
  const earlier = {}
  for (const type of TYPES) {
    for (const [id, resource] of Object.entries(Resources)) {
      const owner = OWN_ID.exec(id)?.[1]
      if (owner === undefined || resource.Type !== type) continue
      earlier[owner] ??= []
      // Of several versions only one is new. The others are deployed, and stay as they are.
      if (type !== TYPES[0] && earlier[owner].length > 0)
        resource.DependsOn = [...new Set([resource.DependsOn ?? [], earlier[owner]].flat())]
      earlier[owner].push(id)
    }
  }
}

module.exports = { orderChanges }
