/** What keeps a policy from counting for default deny: the field to change, what is wrong, and what to do. */
export interface Obstacle {
  field: string
  why: string
  /** It never narrows a policy, since that would end checks which nobody has asked to end. */
  fix: string
}
