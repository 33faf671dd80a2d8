/** Keys, locks, topics and work queues of a Stormo cluster, over HTTP. Begin with `Client`. */

export { Client } from "./client.ts";
export {
  ClientClosed,
  Conflict,
  Denied,
  LockHeld,
  LockLost,
  NotFound,
  OutcomeUnknown,
  RecordsLost,
  Refused,
  StormoError,
  Unavailable,
} from "./errors.ts";
export type { Job } from "./jobs.ts";
export type { Delete, Entry, Put, PutOptions, WriteResult } from "./keys.ts";
export type { Lock, LockOptions } from "./locks.ts";
export type { Message, PeekedMessage, Queue, QueueSettings } from "./queues.ts";
export type { RangeOptions } from "./ranges.ts";
export type { Schedule, Scheduled, ScheduleOptions, Timing } from "./schedules.ts";
export type { ClientOptions } from "./session.ts";
export type { StreamTicket } from "./streams.ts";
export type {
  Content,
  FollowOptions,
  NewRecord,
  Published,
  RecordHeaders,
  StreamedRecord,
  TopicOptions,
  TopicRecord,
} from "./topics.ts";
export type { Cancel, Changes, Check, CommitOptions, Committed, Increment, Publish } from "./transactions.ts";
export type { KeyEvent } from "./watches.ts";
export type { ConsumeOptions, WorkOptions } from "./workers.ts";
