import type { KindCheck, ObjectField } from './field.ts'
import { pathSegmentErrors } from './metadata.ts'
import { dnsSubdomainErrors } from './names.ts'
import { internal } from './printed.ts'
import { checkSelector } from './selector.ts'

const GROUP = 'rbac.authorization.k8s.io'

export const checkRole: KindCheck = (role) => {
  for (const rule of role.at('rules').items) {
    rule.at('verbs').require('verbs must contain at least one value')
    const urls = rule.at('nonResourceURLs')
    if (!urls.isFilled) {
      rule.at('apiGroups').require('resource rules must supply at least one api group')
      rule.at('resources').require('resource rules must supply at least one resource')
      continue
    }
    if (role.at('metadata').has('namespace'))
      urls.invalid('namespaced rules cannot apply to non-resource URLs')
    if (['apiGroups', 'resources', 'resourceNames'].some((name) => rule.has(name))) {
      urls.invalid('rules cannot apply to both regular resources and non-resource URLs')
    }
  }
  const selectors = role.at('aggregationRule').ifSet?.at('clusterRoleSelectors')
  selectors?.require('at least one clusterRoleSelector required if aggregationRule is non-nil')
  for (const selector of selectors?.items ?? []) {
    if (!selector.passes(() => checkSelector(selector)))
      selector.invalid('invalid label selector.', null)
  }
}

export const checkRoleBinding: KindCheck = (binding, old) => {
  const isNamespaced = binding.at('metadata').has('namespace')
  const role = binding.at('roleRef')
  role.at('apiGroup').oneOf(GROUP)
  role.at('kind').oneOf(...(isNamespaced ? ['Role'] : []), 'ClusterRole')
  role.at('name').require()?.satisfies(pathSegmentErrors)
  for (const subject of binding.at('subjects').items) checkSubject(subject, isNamespaced)
  if (old.isSet && !role.equals(old.at('roleRef'))) {
    role.invalid(
      'cannot change roleRef',
      internal(role.value, { APIGroup: '', Kind: '', Name: '' }),
    )
  }
}

function checkSubject(subject: ObjectField, isNamespaced: boolean): void {
  const [kind, name] = [subject.at('kind'), subject.at('name').require()]
  kind.oneOf('ServiceAccount', 'User', 'Group')
  if (['User', 'Group'].includes(kind.text)) subject.at('apiGroup').oneOf(GROUP)
  if (kind.text !== 'ServiceAccount') return
  name?.satisfies(dnsSubdomainErrors)
  subject.at('apiGroup').oneOf('')
  if (!isNamespaced) subject.requireAll('namespace')
}
