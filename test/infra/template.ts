import { readFile } from 'node:fs/promises'

// biome-ignore lint/suspicious/noExplicitAny: parts of a template, which each test knows the shape of
export type Json = any

/** A CloudFormation template, as far as the tests read it. */
export interface Template {
  Resources: Record<string, Resource>
  Outputs?: Record<string, unknown>
}

export interface Resource {
  Type: string
  Properties: Record<string, Json>
  DeletionPolicy?: string
  DependsOn?: string | string[]
}

export async function readTemplate(file: string): Promise<Template> {
  return JSON.parse(await readFile(file, 'utf8'))
}

/** The resources of a type, by logical id. */
export function ofType(template: Template, type: string): Record<string, Resource['Properties']> {
  const found = Object.entries(template.Resources).filter(([, { Type }]) => Type === type)
  return Object.fromEntries(found.map(([id, { Properties }]) => [id, Properties]))
}

/** Every statement that counts for a role, its own first. */
export function statements(template: Template, role: string): object[] {
  const own = template.Resources[role]?.Properties.Policies ?? []
  const attached = Object.values(ofType(template, 'AWS::IAM::Policy')).filter(({ Roles }) =>
    Roles.some(({ Ref }: Json) => Ref === role),
  )
  return [...own, ...attached].flatMap(({ PolicyDocument }) => PolicyDocument.Statement)
}
