export const LINT = 'lint --config @/countersign.yaml'
