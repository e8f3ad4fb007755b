import type { Environment } from '../../cel/compile/environment.ts'
import type { TypeName } from '../../cel/types.ts'
import type { ExpressionRole } from '../document/expressions.ts'
import {
  conditionEnvironment,
  fileEnvironment,
  filePolicyEnvironment,
  mutatingEnvironment,
  policyEnvironment,
  referenceEnvironment,
  requestEnvironment,
  validatingConditionEnvironment,
  validatingEnvironment,
  validatingExceptionEnvironment,
} from './environment.ts'

/** Policy-wide settings that affect how expressions compile. */
export interface ExpressionOptions {
  /** Evaluation mode JSON: the policy is about files. */
  isJson?: boolean
  isNamespaced?: boolean
  /** The expressions are for a ValidatingPolicy or its namespaced kind. */
  isValidating?: boolean
  /** They are for a MutatingPolicy or its namespaced kind. */
  isMutating?: boolean
  /** They are the conditions of an exception, which look nothing up. */
  isException?: boolean
  /** Variables that the expressions must not use, and why. */
  forbidden?: ReadonlyMap<string, string>
}

/** The environments of one policy. The policy environment grows with each compiled variable. */
export class Environments {
  readonly #options: ExpressionOptions
  readonly #variables = new Map<string, TypeName>()
  #policy: Environment | undefined

  constructor(options: ExpressionOptions) {
    this.#options = options
  }

  add(variable: string, type: TypeName): void {
    this.#variables.set(variable, type)
    this.#policy = undefined
  }

  for(role: ExpressionRole): Environment {
    if (role === 'imageReference') return referenceEnvironment()
    const { isValidating, isMutating, isJson, isNamespaced, isException } = this.#options
    if (isMutating) {
      this.#policy ??= mutatingEnvironment(this.#variables, isNamespaced)
      return this.#policy
    }
    const isEarly = role === 'matchCondition' || role === 'image'
    if (isValidating) {
      if (isException) return validatingExceptionEnvironment()
      if (isEarly) return validatingConditionEnvironment(isNamespaced)
      this.#policy ??= validatingEnvironment(this.#variables, isNamespaced)
      return this.#policy
    }
    if (isJson) return isEarly ? fileEnvironment() : filePolicyEnvironment()
    if (isException || role === 'image') return requestEnvironment()
    if (isEarly) return conditionEnvironment(isNamespaced)
    this.#policy ??= policyEnvironment(this.#variables, isNamespaced)
    return this.#policy
  }
}
