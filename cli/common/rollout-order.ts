/** Printed by `build` and `bundle`, which cannot know the policies a cluster's webhooks name. */
export const ROLLOUT_ORDER = `A webhook that names a policy which the functions lack denies everything (docs/guides/clusters.md#changing-policies):
  policy added    deploy this, then apply \`countersign webhooks\`
  policy removed  apply \`countersign webhooks\` in every cluster, then deploy this
  policy renamed  deploy both names, apply the webhooks with the new one alone, then deploy without the old one
`
