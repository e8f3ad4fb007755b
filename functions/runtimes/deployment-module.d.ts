/** The deployment that `countersign build` embeds in a function bundle. */
declare module 'countersign:deployment' {
  /** Text of `formatDeployment`. */
  export const text: string
}
