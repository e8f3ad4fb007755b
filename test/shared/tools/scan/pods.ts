import { about, policy } from './scanned.ts'

/** A Pod as people write it. Each container is given by the inside of its `securityContext`. */
export function podText(name = 'web', contexts = [''], spec = ''): string {
  const containers = contexts.map(
    (context, index) =>
      `  - name: c${index}\n    image: web:1\n${context && `    securityContext: {${context}}\n`}`,
  )
  return `apiVersion: v1\nkind: Pod\nmetadata:\n  name: ${name}\nspec:\n  containers:\n${containers.join('')}${spec && `  ${spec}\n`}`
}

export function podPolicy(name: string, expression: string) {
  return policy(name, expression, about(['pods']))
}

/** A policy that wants one value in the `securityContext` of every container. */
export function contextPolicy(name: string, field: string, value: boolean | number) {
  const path = `c.securityContext.${field}`
  return podPolicy(
    name,
    `object.spec.containers.all(c, has(c.securityContext) && has(${path}) && ${path} == ${value})`,
  )
}
