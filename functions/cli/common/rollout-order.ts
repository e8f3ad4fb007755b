/** Said with everything that is to be deployed: no command that makes it can know which names the webhooks of a cluster hold. */
export const ROLLOUT_ORDER = `A webhook that names a policy which the functions lack denies everything (docs/changing-policies.md):
  policy added    deploy this, then apply \`countersign webhooks\`
  policy removed  apply \`countersign webhooks\` in every cluster, then deploy this
  policy renamed  deploy both names, apply the webhooks with the new one alone, then deploy without the old one
`
