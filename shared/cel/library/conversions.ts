import {
  bytes,
  double,
  duration,
  int,
  type Library,
  overload,
  string,
  timestamp,
  uint,
} from '../run/implementation.ts'
import { durationToString, timestampToString } from '../time-text.ts'
import * as scalar from './conversions-scalar.ts'
import * as time from './time.ts'

/** The conversions beyond `plainConversions`, and the timestamp and duration accessors. */
export const conversions: Library = {
  string_to_bool: overload('bool', [string], scalar.stringToBool),
  string_to_bytes: overload('bytes', [string], scalar.stringToBytes),
  int64_to_double: overload('double', [int], scalar.intToDouble),
  string_to_double: overload('double', [string], scalar.stringToDouble),
  uint64_to_double: overload('double', [uint], scalar.uintToDouble),
  int64_to_duration: overload('duration', [int], time.intToDuration),
  string_to_duration: overload('duration', [string], time.parseDuration),
  double_to_int64: overload('int', [double], scalar.doubleToInt),
  duration_to_int64: overload('int', [duration], time.durationToInt),
  string_to_int64: overload('int', [string], scalar.stringToInt),
  timestamp_to_int64: overload('int', [timestamp], time.timestampToInt),
  uint64_to_int64: overload('int', [uint], scalar.uintToInt),
  bytes_to_string: overload('string', [bytes], scalar.bytesToString),
  double_to_string: overload('string', [double], scalar.doubleToString),
  duration_to_string: overload('string', [duration], durationToString),
  timestamp_to_string: overload('string', [timestamp], timestampToString),
  int64_to_timestamp: overload('timestamp', [int], time.intToTimestamp),
  string_to_timestamp: overload('timestamp', [string], time.parseTimestamp),
  double_to_uint64: overload('uint', [double], scalar.doubleToUint),
  int64_to_uint64: overload('uint', [int], scalar.intToUint),
  string_to_uint64: overload('uint', [string], scalar.stringToUint),
  ...time.accessors,
}
