import type { PartialExemption } from '../policy/exemption.ts'
import type { PreparedPolicy } from '../policy/prepare.ts'

/** Exceptions for single images, by policy. */
export type Exemptions = ReadonlyMap<PreparedPolicy, PartialExemption>
