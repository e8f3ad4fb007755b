// Everything exported here is public API: see docs/reference/module.md.
export type { InputError as InputFault, InputPlace } from '#shared/tools/apiserver/source.ts'
export type { ScanFinding, ScannedObject, ScanReport } from '#shared/tools/scan/report.ts'
export { render } from './render.ts'
export { fix, scan } from './scan.ts'
export { simulate } from './simulate.ts'
export type {
  FixResult,
  ManifestInput,
  ModuleScanOptions as ScanOptions,
  ModuleSimulateOptions as SimulateOptions,
  RenderFormat,
  RenderOptions,
  SimulationReport,
  WebhookAnswer,
  WebhookFunction,
} from './types.ts'
